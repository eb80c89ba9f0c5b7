import { unescape } from 'node:querystring';
import type { Notices } from '../../shared/warnings.js';
import { BEFORE_PERMITS, FORCED, REMOVED } from '../layout.js';
import type { GrantInbox, GrantListener } from '../lock-store.js';
import type { Servers } from './connection/servers.js';
import { Subscription } from './connection/subscription.js';
import { inboxPrefix, keyOf } from './physical-key.js';

export interface RedisGrantInboxOptions {
  readonly prefix: string;
  readonly instance: string;
  readonly commandTimeoutMs: number;
  readonly warnings: Notices;
  readonly servers: Servers;
  readonly listener: GrantListener;
}

/** `<token> <member> <name of the lock>`. With shares, `*<permits>` may follow the token. */
const GRANT = new RegExp(`^(\\d+)(?:\\${BEFORE_PERMITS}(\\d+))? (\\S+) (.*)$`, 's');

/** `forced <member> <who forced it> <name of the lock>`, or `removed` for a member that was waiting. */
const FORCED_NOTICE = new RegExp(`^(${FORCED}|${REMOVED}) (\\S+) (\\S*) (.*)$`, 's');

/** The pub/sub channel on which one client receives grants. It opens when a caller first has to wait. */
export class RedisGrantInbox implements GrantInbox {
  usable = true;
  private readonly subscription: Subscription;

  constructor(private readonly options: RedisGrantInboxOptions) {
    const { prefix, instance, listener } = options;
    this.subscription = new Subscription({
      ...options,
      channels: [inboxPrefix(prefix) + instance],
      onMessage: (message) => this.receive(message),
      onOpened: () => listener.opened(),
      onRefused: (error) => this.onRefused(error),
    });
  }

  get generation(): number {
    return this.subscription.generation + this.options.servers.generation;
  }

  open(): void {
    this.subscription.open();
  }

  async close(): Promise<void> {
    await this.subscription.close();
  }

  private onRefused(error: Error): void {
    this.usable = false;
    this.options.warnings.warn(
      'PUBSUB_REFUSED',
      `Redis refuses pub/sub (${error.message.trim()}), so waiters fall back to polling. Grant SUBSCRIBE, ` +
        `PUBLISH and the channels "${inboxPrefix(this.options.prefix)}*" to this user.`,
    );
    this.options.listener.refused();
  }

  private receive(message: string): void {
    const [, token, permits, member, name] = GRANT.exec(message) ?? [];
    if (!member || !name) return this.receiveForced(message);
    const grant = { key: keyOf(this.options.prefix, name), member, token: Number(token) };
    const share = permits && { permits: Number(permits), limit: Number(permits) };
    this.options.listener.granted(share ? { ...grant, share } : grant);
  }

  private receiveForced(message: string): void {
    const [, what, member, by, name] = FORCED_NOTICE.exec(message) ?? [];
    if (!member || by === undefined || !name) return;
    const wasQueued = what === REMOVED;
    this.options.listener.forced?.({ key: keyOf(this.options.prefix, name), member, by: unescape(by), wasQueued });
  }
}
