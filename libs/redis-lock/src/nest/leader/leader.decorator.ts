import 'reflect-metadata';
import { LockKey } from '../../client/key/lock-key.js';
import type { ElectionOptions } from '../../client/election/election.js';
import type { ElectionCallbacks } from '../../client/election/leader-term.js';
import { DEFAULT_SETTINGS, resolveLockSettings } from '../../client/options/lock-settings.js';
import { assertNotSeconds } from '../../shared/duration-unit-warning.js';
import { LockArgumentError } from '../../shared/lock.errors.js';
import { formatLocation } from '../locked/decorated-method.js';
import { requireLockService } from '../locked/wrap-method.js';
import type { LockedOptions } from '../locked/locked.decorator.js';
import { checkInstanceName } from '../service/lock-service-token.js';

/** Options of the lock that makes a provider the leader. */
export interface LeaderOptions
  extends Omit<ElectionOptions, keyof ElectionCallbacks>, Pick<LockedOptions, 'instance'> {}

/** What `@Leader` records about a class. */
export interface Candidacy {
  readonly key: LockKey;
  readonly instance: string | undefined;
  readonly options: Omit<LeaderOptions, 'instance'>;
}

const LEADER = 'nestjs-redis-lock:leader';

/**
 * Makes a singleton provider a candidate in a leader election, from the end of the application's bootstrap hooks (or 10 s
 * into them) until its shutdown. The node that wins calls the provider's `onElected`, and its optional `onRevoked` when the term ends. To resign, or to
 * compute the key at runtime, use `locks.elect`. Stop your work in `onElected`, as below: a term can end while that hook
 * is still starting it, and `onRevoked` then runs too early.
 *
 * >```ts
 * >@Injectable()
 * >@Leader('feed', { ttl: '10s' })
 * >export class Feed implements ElectionCallbacks {
 * >   async onElected({ signal }: Leadership): Promise<void> {
 * >     try {
 * >       await this.consumer.start();
 * >       if (!signal.aborted) await once(signal, 'abort'); // from node:events
 * >     } finally {
 * >       await this.consumer.stop();
 * >     }
 * >   }
 * >}
 * >```
 *
 * @throws LockArgumentError when the class is defined, if the key or an option is invalid; at startup, if the provider
 * isn't a singleton or has no `onElected`.
 */
export function Leader(
  key: string | LockKey,
  options: LeaderOptions = {},
): (type: abstract new (...args: never[]) => ElectionCallbacks) => void {
  return (type, member?: PropertyKey) => {
    const where = member === undefined ? `@Leader on ${type.name}` : formatLocation('@Leader', type, member);
    const invalid = (what: string): LockArgumentError => new LockArgumentError(`${where}: ${what}`, where);
    if (member !== undefined) throw invalid('this is a class decorator. Move it to the provider.');
    if (Reflect.hasOwnMetadata(LEADER, type)) throw invalid('a class can have only one. Use locks.elect() for more.');
    resolveLockSettings(options, DEFAULT_SETTINGS, where, { at: 'election', extra: ['instance'] });
    assertNotSeconds('minHold', options.minHold, where);
    const { instance, ...own } = options;
    if (instance !== undefined) checkInstanceName(instance, where);
    // This makes Nest fail at startup if the module is missing, instead of never electing a leader.
    requireLockService(type.prototype as object, instance);
    Reflect.defineMetadata(LEADER, { key: LockKey.of(key), instance, options: own } satisfies Candidacy, type);
  };
}

/** The election that a class or its parent takes part in. */
export function candidacyOf(type: object): Candidacy | undefined {
  return Reflect.getMetadata(LEADER, type) as Candidacy | undefined;
}
