import { Duplex, Readable } from 'node:stream';
import { EMPTY, from, isObservable, mergeAll, Observable, tap } from 'rxjs';
import { time } from '../../shared/time.js';
import { isObject, isThenable } from '../../shared/type-guards.js';
import type { Warnings } from '../../shared/warnings.js';
import { KeptMessages, PATIENCE_MS, type GrpcMessages } from './kept-messages.js';

/** One call of a locked method that has the messages of a gRPC call among its arguments. */
interface GrpcInvocation {
  /** `Imports.upload`, for the warning. */
  readonly name: string;
  readonly args: readonly unknown[];
  /** Runs its argument under the lock. */
  readonly locked: (call: () => unknown) => unknown;
  readonly method: () => unknown;
}

/** Whether `@GrpcStreamMethod` has been applied to a function. */
export function isGrpcStreamMethod(method: object): boolean {
  const patterns = [Reflect.getMetadata('microservices:pattern', method) as unknown].flat();
  return patterns.some((pattern) => isObject(pattern) && Reflect.get(pattern, 'streaming') === 'rx_stream');
}

/** Finds the messages of a gRPC call. Without `drainBuffer`, only a handler's can be told from other Observables. */
export function findGrpcMessages(args: readonly unknown[], method: object): GrpcMessages | undefined {
  if (args[2] instanceof Readable && isGrpcStreamMethod(method) && isObservable(args[0])) return args[0];
  return args.find(
    (arg): arg is GrpcMessages => isObject(arg) && Object.hasOwn(arg, 'drainBuffer') && isObservable(arg),
  );
}

/** Up to Nest 11.1, `@GrpcStreamMethod` makes a method async. This undoes that for one that returns an Observable. */
export function unwrapObservable(result: unknown): unknown {
  return isThenable(result) ? from(result as PromiseLike<Observable<unknown>>).pipe(mergeAll()) : result;
}

/** Starts to keep the messages for a method, unless an outer lock does. */
export function keepMessages(
  messages: GrpcMessages,
  method: object,
  returnsStream: boolean,
  warnings: Warnings,
): KeptMessages {
  // A stream takes its lock only when it's subscribed to, so it needs its own copy. A locked handler keeps the last word.
  if (messages instanceof KeptMessages && (!returnsStream || messages.place === 'handler')) return messages;
  if (isGrpcStreamMethod(method)) return new KeptMessages(messages, 'handler', warnings);
  return new KeptMessages(messages, returnsStream ? 'stream service' : 'async service', warnings);
}

/** Calls a locked method, and tells its messages how far the call is. */
export function callWithMessages(kept: KeptMessages, invocation: GrpcInvocation): unknown {
  const { locked, method } = invocation;
  const report = kept.beginCall();
  const result = locked(() => {
    report('running');
    const value = method();
    return isThenable(value) ? Promise.resolve(value).finally(() => report('resolved')) : value;
  });
  if (!isThenable(result)) {
    report('ended');
    return result;
  }
  let replies: Observable<unknown> | undefined;
  return Promise.resolve(result)
    .then((value) => (isObservable(value) ? (replies = watchReplies(value, kept, invocation, report)) : value))
    .finally(() => {
      if (!replies) report('ended');
      // Nest's buffer is spent, and the handler may still want to read the messages.
      if (kept.place === 'async service') kept.messages.subscribe = kept.subscribe.bind(kept);
    });
}

/** Ends a call once its replies have a subscriber, since a handler may have more to await before it returns them. */
function watchReplies(
  replies: Observable<unknown>,
  kept: KeptMessages,
  { name, args }: GrpcInvocation,
  report: (step: 'ended') => void,
): Observable<unknown> {
  const timer = time.setTimeout(() => report('ended'), PATIENCE_MS);
  const call = args[2];
  const repliesOnce = call instanceof Readable && !(call instanceof Duplex);
  const watched = new Observable((subscriber) => {
    time.clearTimeout(timer);
    const mayHaveReplied = kept.isObserved && !repliesOnce;
    let hasReplayed = false;
    replies.pipe(tap({ next: () => (hasReplayed = true), error: () => (hasReplayed = true) })).subscribe(subscriber);
    if (kept.hasPassedEarly && !hasReplayed && replies !== EMPTY && (mayHaveReplied || subscriber.closed)) {
      kept.warnings.warn(
        'GRPC_REPLIES_LOST',
        `${name} got gRPC messages before it returned its stream, so any replies that it sent to a Subject until then ` +
          'are lost. Subscribe to the messages after the last await, or reply through a ReplaySubject.',
        { once: name },
      );
    }
    report('ended');
  });
  // The caller may use it as a Subject.
  return new Proxy(replies, {
    get: (target, key): unknown => (key === 'subscribe' ? watched.subscribe.bind(watched) : Reflect.get(target, key)),
  });
}
