import { randomBytes } from 'node:crypto';
import { adaptKeys } from '../../../store/redis/capabilities/adapt-script.js';
import { tagOf } from '../../../store/redis/connection/hash-slots.js';
import { toScriptKeys, physicalKey, tokenCounterKey } from '../../../store/redis/physical-key.js';
import type { Server } from '../server.js';

/** How long a scratch key lasts if it can't be deleted, in ms. */
const LASTS_MS = 10_000;

const PARTS = ['queue', 'members', 'highest', 'answer', 'trace'] as const;

/** The keys of a lock that exists for a check only: under the prefix of the locks, so the same permissions apply. */
export class ScratchKeys {
  /** The name of the lock in Redis. */
  readonly lock: string;
  readonly fence: string;
  /** A client that never was. Its inbox is under the prefix, too. */
  readonly member: string;
  readonly inbox: string;

  constructor(prefix: string, { slot, capabilities }: Pick<Server, 'slot' | 'capabilities'>) {
    const own = `${prefix}:doctor-${randomBytes(8).toString('hex')}`;
    const tag = slot === undefined ? 'lock' : tagOf(slot);
    this.lock = physicalKey(own, tag);
    const [, fence = ''] = adaptKeys({ keys: ['lock', 'fence'] }, [this.lock, tokenCounterKey(own)], capabilities);
    this.fence = fence;
    this.inbox = `${own}:inbox:doctor`;
    this.member = 'doctor#';
  }

  /** The names of a script's KEYS. */
  keysOf(parts: readonly string[]): string[] {
    // The key of a ping is never written, so it may be that of a lock that is free.
    const known = parts.map((part) => (part === 'ping' ? 'lock' : part));
    return toScriptKeys(known, this.lock, this.fence);
  }

  /** Lets the counter expire by itself, which no other lock's does. */
  async prepare(server: Server): Promise<void> {
    await server.call('SET', this.fence, 1, 'PX', LASTS_MS).catch(() => undefined);
  }

  async remove(server: Server): Promise<void> {
    const names = [...this.keysOf(['lock', ...PARTS]), this.fence];
    await Promise.all(
      names.map(async (name) =>
        server.call('DEL', name).catch(async () => server.call('PEXPIRE', name, 1).catch(() => 0)),
      ),
    );
  }
}
