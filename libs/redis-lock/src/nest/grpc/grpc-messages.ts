import { Readable } from 'node:stream';
import type { ExecutionContext } from '@nestjs/common';
import { EMPTY, from, isObservable, mergeAll, Observable, tap } from 'rxjs';
import { isObject, isThenable } from '../../shared/type-guards.js';
import type { Warnings } from '../../shared/warnings.js';
import { KeptMessages } from './kept-messages.js';
import type { GrpcMessages } from './message-queue.js';

/** One call of a locked method that has the messages of a gRPC call among its arguments. */
interface GrpcInvocation {
  /** `Imports.upload`, for the warning. */
  readonly name: string;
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
  const outer = KeptMessages.of(messages);
  // A stream gets its lock long after its call, so it has its own queue, except under a `@Locked` handler.
  if (outer && (!returnsStream || outer.place === 'handler')) return outer;
  if (isGrpcStreamMethod(method)) return new KeptMessages(messages, 'handler', warnings);
  return new KeptMessages(messages, returnsStream ? 'stream service' : 'async service', warnings);
}

/** The messages that an interceptor keeps. The handler's arguments don't tell, since others may replace them. */
export const keptByRequest = new WeakMap<ExecutionContext, KeptMessages>();

/** Like {@link keepMessages}, in an interceptor. It replaces the messages among the request's arguments. */
export function keepRequestMessages(context: ExecutionContext, warnings: Warnings): void {
  const args = context.getArgs();
  const messages = findGrpcMessages(args, context.getHandler());
  if (!messages || keptByRequest.has(context)) return;
  const kept = new KeptMessages(messages, 'interceptor', warnings);
  keptByRequest.set(context, kept);
  args[args.indexOf(messages)] = kept.stream;
}

/** Calls a locked method, and tells its messages how far the call is. */
export function callWithMessages(kept: KeptMessages, { name, locked, method }: GrpcInvocation): unknown {
  const report = kept.beginCall();
  const result = locked(() => {
    report('running');
    const value = method();
    return isThenable(value) ? Promise.resolve(value).finally(() => report('releasing')) : value;
  });
  if (!isThenable(result)) {
    report('returned');
    return result;
  }
  return Promise.resolve(result).then(
    (value) => {
      report('returned');
      return isObservable(value) ? watchReplies(value, kept, name) : value;
    },
    (error: unknown) => {
      report('failed');
      throw error;
    },
  );
}

/** Notices the subscription to a method's replies, and logs if it may have come too late. */
function watchReplies(replies: Observable<unknown>, kept: KeptMessages, name: string): Observable<unknown> {
  const message =
    `${name} got gRPC messages before it returned its stream, so any replies that it sent to a Subject until then ` +
    'are lost. Subscribe to the messages after the last await, or reply through a ReplaySubject.';
  const watched = new Observable((subscriber) => {
    let isSuspect = false;
    let hasReplied = false;
    const warn = (): void => (isSuspect ? kept.warnings.warn('GRPC_REPLIES_LOST', message, { once: name }) : undefined);
    const onReply = (): void => {
      // A first reply that comes at once is replayed, and one after the last message is a summary.
      if (!hasReplied && kept.isObserved) warn();
      hasReplied = true;
    };
    replies.pipe(tap({ next: onReply, error: onReply })).subscribe(subscriber);
    isSuspect = kept.mayHaveLostReplies && replies !== EMPTY && (kept.isObserved || subscriber.closed);
    subscriber.add(() => hasReplied || warn());
    kept.onRepliesSubscribed();
  });
  // The caller may use it as a Subject.
  return new Proxy(replies, {
    get: (target, key): unknown => (key === 'subscribe' ? watched.subscribe.bind(watched) : Reflect.get(target, key)),
  });
}
