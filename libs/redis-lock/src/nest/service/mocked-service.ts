import { isPromise } from 'node:util/types';
import { LockClient } from '../../client/lock-client.js';
import { LockArgumentError } from '../../shared/lock.errors.js';
import type { LockService } from './lock.service.js';
import { Election } from '../../client/election/election.js';

/** The methods that decorators rely on to acquire a lock and to run the work. All but `elect` return promises. */
const REQUIRED_METHODS: readonly unknown[] = [
  'acquire',
  'acquireOptional',
  'acquireTask',
  'acquireInternal',
  'startCoalesced',
  'complete',
  'idempotent',
  'elect',
] satisfies (keyof LockService)[];

/** Whether a test has replaced the service. Some mocks inherit from the class, but none runs its constructor. */
export function isMock(locks: LockService): boolean {
  return !((locks as unknown) instanceof LockClient && Object.hasOwn(locks, 'engine'));
}

/**
 * Returns the service for a decorator to use. An automatic mock would silently skip the locked method, so its empty
 * methods throw a LockArgumentError instead. Stubbed methods, such as an `acquire` that rejects, still work.
 * @param qualifiedName names the locked method in the message.
 */
export function guardAgainstEmptyMock(locks: LockService, qualifiedName: string): LockService {
  if (!isMock(locks)) return locks;
  return new Proxy(locks, {
    get(mock, name): unknown {
      const member: unknown = Reflect.get(mock, name);
      if (!REQUIRED_METHODS.includes(name)) return member;
      return (...args: unknown[]): unknown => {
        const result: unknown = typeof member === 'function' ? member.apply(mock, args) : undefined;
        if (isPromise(result) || result instanceof Election) return result;
        throw new LockArgumentError(
          `${qualifiedName} did not run, because its LockService is a mock. Import RedisLockModule.forRoot({ store: 'memory' }) ` +
            "in the testing module, or provide a RecordingLockService from 'nestjs-redis-lock/testing' instead of the mock.",
          qualifiedName,
        );
      };
    },
  });
}
