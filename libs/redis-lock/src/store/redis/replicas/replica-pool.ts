import { runInBackground } from '../../../shared/async-context.js';
import { LockUnavailableError } from '../../../shared/lock.errors.js';
import { isLogged, markLogged } from '../../../shared/logger.js';
import { time } from '../../../shared/time.js';
import type { Notices } from '../../../shared/warnings.js';
import type { RenewReply, ReplicaDemand } from '../../lock-store.js';

const UNCOUNTED =
  'This Redis does not report how many replicas it has, so a quorum counts as one replica. If it has more than ' +
  'two, set "ack" to a number.';

/** The most connections to one server. A connection that is blocked in WAIT serves no other commands. */
const SIZE = 8;

/** See `RedisConnection`. */
interface PooledConnection {
  readonly isReady: boolean;
  readonly failure: LockUnavailableError | undefined;
  readonly generation: number;
  readonly resent: number;
  readonly runId: string | undefined;
  untilReady(name: string, withinMs: number): Promise<void>;
  countReplicas(name: string): Promise<{ readonly connected: number } | undefined>;
  waitForReplicas(name: string, count: number, ms: number): Promise<number>;
  sendTogether<Result>(send: () => Result): Result;
  retire(): Promise<void>;
  close(): Promise<void>;
}

/** The reply to a renewal, and how many of the wanted replicas have it. A lock that is gone wants none. */
export interface ReplicatedReply {
  readonly reply: RenewReply;
  readonly wanted: number;
  readonly acknowledged: number;
  /** The `run_id` of the server that doesn't have the lock, if it's gone. */
  readonly goneOn?: string | undefined;
}

/** A lock that waits for replicas. */
interface Renewal<Connection> {
  readonly key: string;
  readonly leaseMs: number;
  /** The `run_id` of the server that has just written the full lease, if that's known. */
  readonly writtenOn?: string | undefined;
  readonly renew: (connection: Connection) => Promise<RenewReply>;
}

interface Job<Connection> {
  readonly renewal: Renewal<Connection>;
  readonly resolve: (outcome: ReplicatedReply) => void;
  readonly reject: (error: unknown) => void;
}

/** The jobs that will share a connection and a WAIT. */
interface Group<Connection> {
  readonly demand: ReplicaDemand;
  readonly jobs: Job<Connection>[];
  /** When it stops waiting for a connection, in ms of the monotonic clock. */
  readonly expiresAt: number;
}

/**
 * The connections on which locks wait for replicas, opened as needed, so that WAIT doesn't block other locks.
 *
 * It uses group commit: all waiting jobs with the same demand take the next free connection together, so a backlog of
 * any length takes one turn.
 */
export class ReplicaPool<Connection extends PooledConnection> {
  /** Whether a WAIT has ever worked. */
  hasWaited = false;
  /** The connections that aren't in use, including those that aren't ready. */
  private readonly idle: Connection[] = [];
  /** The connections in use, with the name of the demand that each one serves. */
  private readonly busy = new Map<Connection, string>();
  /** The groups that wait for a connection, oldest first, by the name of their demand. */
  private readonly groups = new Map<string, Group<Connection>>();
  /** The highest number of replicas that were ever connected at the same time. */
  private maxReplicas = 0;
  private isAwaitingConnection = false;
  private isClosed = false;

  constructor(
    private readonly connect: () => Connection,
    private readonly commandTimeoutMs: number,
    private readonly warnings: Notices,
  ) {}

  get connections(): readonly Connection[] {
    return [...this.idle, ...this.busy.keys()];
  }

  /** Why no connection works, if none does. */
  get failure(): LockUnavailableError | undefined {
    const { connections } = this;
    return connections.every(({ failure }) => failure) ? connections[0]?.failure : undefined;
  }

  /** Opens the first connection before a lock needs it. By then, Redis may be full, or have another password. */
  open(): void {
    if (!this.isClosed && this.connections.length === 0) this.idle.push(this.connect());
  }

  /**
   * Renews a lock if necessary, and waits for the replicas.
   * @throws LockUnavailableError
   */
  replicate(renewal: Renewal<Connection>, demand: ReplicaDemand): Promise<ReplicatedReply> {
    const name = `${demand.ack}/${demand.timeoutMs}`;
    let group = this.groups.get(name);
    if (!group) {
      group = { demand, jobs: [], expiresAt: time.now() + demand.timeoutMs + this.commandTimeoutMs };
      this.groups.set(name, group);
      // The callers of one reply resume in step, so a microtask is enough to collect their jobs.
      runInBackground(() => void Promise.resolve().then(() => this.dispatch()));
    }
    const { jobs } = group;
    return new Promise((resolve, reject) => jobs.push({ renewal, resolve, reject }));
  }

  /** For a node that no longer has slots. Waiting callers can retry, and reach another node. */
  async retire(): Promise<void> {
    await Promise.all(this.stop().map(async (connection) => connection.retire()));
  }

  async close(): Promise<void> {
    await Promise.all(this.stop().map(async (connection) => connection.close()));
  }

  /** Rejects the waiting jobs, and returns the connections to close. */
  private stop(): readonly Connection[] {
    this.isClosed = true;
    this.dispatch();
    return this.connections;
  }

  private dispatch(): void {
    for (const [name, group] of this.groups) {
      const hasTurn = !this.isClosed && this.hasConnectionFor(name);
      const connection = hasTurn ? this.takeReadyConnection() : undefined;
      if (connection) void this.run(name, group, connection);
      else if (this.isClosed || time.now() >= group.expiresAt) {
        this.groups.delete(name);
        rejectAll(group.jobs, new LockUnavailableError('', 'no connection was free to wait for its replicas'));
      } else if (hasTurn) void this.awaitConnection();
    }
  }

  private takeReadyConnection(): Connection | undefined {
    let at = this.idle.length - 1;
    while (at >= 0 && !this.idle[at]?.isReady) at--;
    return at < 0 ? undefined : this.idle.splice(at, 1)[0];
  }

  /** The groups stay in the queue meanwhile, since a busy connection may be free first, and a new one may never work. */
  private async awaitConnection(): Promise<void> {
    if (this.isAwaitingConnection) return;
    this.isAwaitingConnection = true;
    if (this.idle.length === 0) this.idle.push(this.connect());
    const attempts = this.idle.map(async (connection) => connection.untilReady('', this.commandTimeoutMs));
    await Promise.any(attempts).catch(({ errors: [error] }: AggregateError) => {
      if (this.connections.some(({ isReady }) => isReady)) return;
      for (const { jobs } of this.groups.values()) rejectAll(jobs, error as LockUnavailableError);
      this.groups.clear();
    });
    this.isAwaitingConnection = false;
    this.dispatch();
  }

  /** A demand gets half of what the others leave, so one that the replicas can't meet doesn't hold up the rest. */
  private hasConnectionFor(name: string): boolean {
    const own = [...this.busy.values()].filter((served) => served === name).length;
    return own < SIZE - this.busy.size;
  }

  private async run(name: string, group: Group<Connection>, connection: Connection): Promise<void> {
    this.groups.delete(name);
    this.busy.set(connection, name);
    await this.commit(connection, group).catch((error: LockUnavailableError) => rejectAll(group.jobs, error));
    this.busy.delete(connection);
    this.idle.push(connection);
    this.dispatch();
  }

  /**
   * Replicas get a server's writes in order, so a write that they acknowledge vouches for all earlier ones. Of the locks
   * that this server has just written, only the last is renewed, to give WAIT a write on its own connection. Errors name
   * no key, because they concern all jobs.
   */
  private async commit(connection: Connection, { demand, jobs }: Group<Connection>): Promise<void> {
    const { runId, generation } = connection;
    const isWritten = ({ renewal }: Job<Connection>): boolean => runId !== undefined && renewal.writtenOn === runId;
    const written = jobs.filter(isWritten);
    const last = written.pop();
    const renewing = jobs.filter((job) => job === last || !isWritten(job));
    const outcomes = await this.renewAndWait(connection, generation, demand, renewing);
    const vouching = last && outcomes.get(last);
    if (vouching) {
      const { wanted, acknowledged } = vouching;
      for (const { renewal, resolve } of written)
        resolve({ reply: { status: 'renewed', remainingMs: renewal.leaseMs }, wanted, acknowledged });
    } else if (written.length > 0) await this.renewAndWait(connection, generation, demand, written);
  }

  /** Ends these jobs, and returns the outcomes of those that were renewed. */
  private async renewAndWait(
    connection: Connection,
    generation: number,
    demand: ReplicaDemand,
    jobs: readonly Job<Connection>[],
  ): Promise<Map<Job<Connection>, ReplicatedReply>> {
    const wanted = demand.ack === 'quorum' ? await this.quorum(connection) : demand.ack;
    const { resent } = connection;
    const renewed = new Map<Job<Connection>, RenewReply>();
    const write = (job: Job<Connection>): Promise<void> =>
      job.renewal.renew(connection).then((reply) => {
        if (reply.status === 'gone') job.resolve({ reply, wanted: 0, acknowledged: 0, goneOn: connection.runId });
        else renewed.set(job, reply);
      }, job.reject);
    const wait = (): Promise<number> => connection.waitForReplicas('', wanted, demand.timeoutMs);
    const [writes, waiting] = connection.sendTogether(() => [jobs.map(write), wait()] as const);
    // A renewal's own error comes first, since it may be a redirection.
    await Promise.allSettled([...writes, waiting]);
    const outcomes = new Map<Job<Connection>, ReplicatedReply>();
    if (renewed.size === 0) return outcomes;
    // A script that was resent, as after NOSCRIPT, has run behind the first WAIT.
    const acknowledged = await (connection.resent === resent ? waiting : wait());
    this.hasWaited = true;
    // WAIT covers only the writes of its own socket.
    if (connection.generation !== generation)
      throw new LockUnavailableError('', 'the connection was lost before the replicas acknowledged it');
    for (const [job, reply] of renewed) outcomes.set(job, { reply, wanted, acknowledged });
    for (const [job, outcome] of outcomes) job.resolve(outcome);
    return outcomes;
  }

  /** How many replicas form a majority together with the master, based on the highest count so far. */
  private async quorum(connection: Connection): Promise<number> {
    const connected = (await connection.countReplicas(''))?.connected;
    if (connected === undefined) this.warnings.warn('REPLICA_COUNT_UNKNOWN', UNCOUNTED);
    else this.maxReplicas = Math.max(this.maxReplicas, connected);
    return quorumSize(this.maxReplicas);
  }
}

/** Rejects the jobs that haven't ended yet, each with an error that names its own key. */
function rejectAll<Connection>(jobs: readonly Job<Connection>[], error: LockUnavailableError): void {
  for (const { renewal, reject } of jobs) {
    const own = new LockUnavailableError(renewal.key, error.what, error);
    reject(isLogged(error) ? markLogged(own) : own);
  }
}

/** How many of these replicas form a majority together with the master. */
export function quorumSize(replicas: number): number {
  return Math.max(1, Math.ceil(replicas / 2));
}
