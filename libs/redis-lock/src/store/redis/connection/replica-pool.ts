import type { Notices } from '../../../shared/warnings.js';

const UNCOUNTED =
  'This Redis does not report how many replicas it has, so a quorum counts as one replica. If it has more than ' +
  'two, set "ack" to a number.';

/** How many locks can wait for replicas at once. A connection that is blocked in WAIT serves no other commands. */
const SIZE = 8;

interface PooledConnection {
  /** How many replicas are connected now, if the server reports that. */
  countReplicas(name: string): Promise<{ readonly connected: number } | undefined>;
  retire(): Promise<void>;
  close(): Promise<void>;
}

/** The connections on which locks wait for replicas, opened as needed, so that WAIT doesn't block other locks. */
export class ReplicaPool<Connection extends PooledConnection> {
  private readonly all: Connection[] = [];
  private readonly idle: Connection[] = [];
  private readonly queue: ((connection: Connection) => void)[] = [];
  /** The highest number of replicas that were ever connected at the same time. */
  private maxReplicas = 0;

  constructor(
    private readonly connect: () => Connection,
    private readonly warnings: Notices,
  ) {}

  async use<T>(work: (connection: Connection) => Promise<T>): Promise<T> {
    const connection = await this.take();
    try {
      return await work(connection);
    } finally {
      const next = this.queue.shift();
      if (next) next(connection);
      else this.idle.push(connection);
    }
  }

  /** How many replicas form a majority together with the master, based on the highest count so far. */
  async quorum(connection: Connection, name: string): Promise<number> {
    const connected = (await connection.countReplicas(name))?.connected;
    if (connected === undefined) this.warnings.warn('REPLICA_COUNT_UNKNOWN', UNCOUNTED);
    else this.maxReplicas = Math.max(this.maxReplicas, connected);
    return quorumSize(this.maxReplicas);
  }

  /** For a node that no longer has slots. Waiting callers can retry, and reach another node. */
  async retire(): Promise<void> {
    await Promise.all(this.all.map(async (connection) => connection.retire()));
  }

  async close(): Promise<void> {
    await Promise.all(this.all.map(async (connection) => connection.close()));
  }

  private take(): Connection | Promise<Connection> {
    const idle = this.idle.pop();
    if (idle) return idle;
    if (this.all.length >= SIZE) return new Promise((resolve) => this.queue.push(resolve));
    const connection = this.connect();
    this.all.push(connection);
    return connection;
  }
}

/** How many of these replicas form a majority together with the master. */
export function quorumSize(replicas: number): number {
  return Math.max(1, Math.ceil(replicas / 2));
}
