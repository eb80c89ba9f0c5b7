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
 * Elects one node of your app as the leader, for work that only one node may do. Put the decorator on a singleton
 * provider. On the node that wins, the library calls the provider's `onElected`. When that node stops being the leader,
 * the library calls the optional `onRevoked`.
 *
 * The provider takes part in the election until the app shuts down. It starts once the app's bootstrap hooks have
 * finished, or have run for 10 s. To resign, or to compute the key at runtime, use `locks.elect` instead.
 *
 * Stop your work inside `onElected`, as below, and not in `onRevoked`. The leadership can end while `onElected` is
 * still starting the work, and `onRevoked` then runs too early to stop it.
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
