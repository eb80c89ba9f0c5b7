import { parentPort } from 'node:worker_threads';
import type { LockStore } from '../store/lock-store.js';
import type { Secret } from '../store/redis/login/login.js';
import type { ClientSource, ServerRef } from './messages.js';

/** A client as the watchdog thread sees it. The owner is the thread that holds the locks. */
export class ThreadClient {
  /** Undefined until {@link connect} has loaded it. */
  store: LockStore | undefined;
  private state: 'idle' | 'opened' | 'closed' = 'idle';
  private readonly awaited: ((secret: Secret) => void)[] = [];

  /** @param onStore called once there is a store. */
  constructor(
    private readonly id: number,
    readonly source: ClientSource,
    private readonly secrets: (Secret | undefined)[],
    private readonly onStore: () => void,
  ) {}

  /** Loads ioredis and the store only now, because they take most of the thread's memory. A failure ends the thread. */
  connect(): void {
    if (this.state !== 'idle') return;
    this.state = 'opened';
    void import('./open-store.js').then(({ openStore }) => {
      if (this.state === 'closed') return;
      this.store = openStore(this.source, async (node) => this.secretOf(node));
      this.onStore();
    });
  }

  onSecret(node: number, secret: Secret): void {
    this.secrets[node] = secret;
    this.awaited[node]?.(secret);
  }

  /** Changes the objects in place, since ioredis reads them for each connection. */
  onTls(latest: ClientSource['tls']): void {
    this.source.tls.forEach((options, index) => Object.assign(options, latest[index]));
  }

  close(): void {
    this.state = 'closed';
    void this.store?.close();
  }

  /** The owner may be blocked, so this waits only for the first secret. A later one is used for the next attempt. */
  private async secretOf(node: number): Promise<Secret | undefined> {
    parentPort?.postMessage({ client: this.id, node } satisfies ServerRef);
    if (this.secrets[node] || !this.source.hasCredentials) return this.secrets[node];
    return new Promise((resolve) => (this.awaited[node] = resolve));
  }
}
