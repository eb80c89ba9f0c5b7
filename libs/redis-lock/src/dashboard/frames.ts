/**
 * What a server of the page and the page tell each other. The page imports this file too, so it may need nothing of
 * Node, or of the rest of the library. All times are in ms since the epoch by the clock of the server, and all durations
 * in ms.
 */

/** What the server sends to a page: everything in the first frame of a stream, then only what has changed. */
export interface Frame {
  /** When it was sent. */
  readonly now: number;
  readonly setup?: Setup;
  readonly locks?: LockChanges;
  readonly activity?: Activity;
  readonly processes?: readonly ProcessRow[];
  /** The tasks that have changed. */
  readonly tasks?: readonly TaskRow[];
  readonly taskList?: TaskList;
  /** The lock that the page has open; see {@link StreamQuery}. */
  readonly open?: OpenLock;
  /** What is wrong, in English; empty once nothing is. */
  readonly problems?: readonly string[];
  /** Whether other processes can't report, because Redis refuses pub/sub. */
  readonly deaf?: boolean;
}

/** What never changes while the page is open. */
export interface Setup {
  /** The name of the instance; `default` for the one without a name. */
  readonly instance: string;
  readonly prefix: string;
  readonly version: string;
  /** Whether the page may release locks. */
  readonly actions: boolean;
  /** Whether it may run, pause and resume tasks. */
  readonly taskActions: boolean;
  /** Whether the store keeps records of tasks. Without them, no task can be paused. */
  readonly keepsTaskRecords: boolean;
}

/** The locks that have changed. */
export interface LockChanges {
  /** Whether these are all locks, so that the page forgets those that it knows. */
  readonly all: boolean;
  readonly changed: readonly LockRow[];
  /** The keys that are no longer locked. */
  readonly gone: readonly string[];
  /** Whether there are more locks than the page gets. */
  readonly more: boolean;
}

/** A lock that somebody holds, or that is closed for another reason. */
export interface LockRow {
  readonly key: string;
  /** The key without its values, such as `order:<>`. */
  readonly template: string;
  readonly kind: 'lock' | 'semaphore' | 'readWrite';
  /** The first few of those who hold it. */
  readonly holders: readonly Holder[];
  /** How many hold it in all. */
  readonly held: number;
  /** How many permits are taken, and how many there are; absent unless it's a semaphore. */
  readonly permits?: { readonly taken: number; readonly all: number | undefined };
  /** How many callers wait, in all processes. */
  readonly waiting: number;
  /** Since when the first of them has waited. */
  readonly waitingSince?: number;
  /** Until when only `minHold` keeps it closed. */
  readonly restsUntil?: number;
  /** Whether the holder has left the lock to whoever joins it, and nobody has yet. */
  readonly handedOff: boolean;
}

/** Somebody in one process. */
export interface Member {
  /** Identifies the acquisition, as in logs and errors: `<host>-<pid>-<random>#<n>`. */
  readonly member: string;
  readonly host: string | undefined;
  readonly pid: number | undefined;
  readonly since: number;
  readonly mode: 'lock' | 'semaphore' | 'read' | 'write';
}

/** Somebody who holds a lock. */
export interface Holder extends Member {
  /** The fencing token. */
  readonly token: number;
  /** When the lease ends, unless somebody renews it. */
  readonly until: number;
  /** How long the whole lease is, as far as anybody has seen. */
  readonly lease: number;
  readonly permits: number;
  /** False for a grant that the holder hasn't confirmed yet. */
  readonly confirmed: boolean;
  /** With Redlock: how many servers name it. It holds the lock if they are a majority. */
  readonly nodes?: number;
}

/**
 * Somebody who waits for a lock, in the name of one or many callers of the process. Those who wait behind a caller of
 * their own process aren't in Redis, and have no `member`.
 */
export interface Waiter extends Member {
  /** How many callers that are; absent if nobody knows. */
  readonly callers?: number;
  /** How many permits it wants; absent for a plain lock. */
  readonly permits?: number;
  /** Whether its process can be told when it's its turn; absent if nobody knows. */
  readonly listening?: boolean;
}

/** Everything about one lock. If it's free, it has no holders. */
export interface OpenLock extends LockRow {
  /** The first 100 in the queue, in order, and then those who aren't in Redis. */
  readonly waiters: readonly Waiter[];
  /** What has happened to it lately, the oldest first. */
  readonly events: readonly LockEvent[];
}

/** What happened to a lock in some process. */
export interface LockEvent {
  readonly at: number;
  readonly what:
    | 'acquired'
    /** Acquired from another caller of the same process, without Redis. */
    | 'handedOver'
    | 'renewed'
    | 'renewalFailed'
    | 'released'
    /** Released, but `minHold` keeps it closed, or Redis didn't confirm it. */
    | 'kept'
    | 'unknown'
    | 'lost'
    /** Somebody took it away. */
    | 'forced'
    /** A caller didn't get it in time. */
    | 'timedOut'
    /** A caller was refused at once. */
    | 'busy';
  readonly host: string;
  readonly pid: number;
  /** How often the same has happened in a row, such as renewals. `at` is the last time. */
  readonly times: number;
  /** How long the caller had waited, or held the lock. */
  readonly ms?: number;
  readonly token?: number;
  /** Why the lock was lost, or who took it away. */
  readonly detail?: string;
}

/** What the locks have done in the last minutes, in all processes that report it. */
export interface Activity {
  /** How long each point lasts. */
  readonly every: number;
  /** How many points the page keeps. */
  readonly keep: number;
  /** Whether these are all points, so that the page forgets those that it has. */
  readonly all: boolean;
  /** The new points, the oldest first. */
  readonly points: readonly ActivityPoint[];
  /** The sums of all points by template, those that callers have waited for most first. */
  readonly templates: readonly TemplateRow[];
  /** The keys that callers have waited for most. */
  readonly hotKeys: readonly HotKeyRow[];
}

/** What happened in one stretch of time, which began `at` this time. */
export interface ActivityPoint {
  readonly at: number;
  readonly total: Figures;
  /** Those without any activity are absent. */
  readonly templates: Readonly<Record<string, Figures>>;
}

export interface Figures {
  readonly acquired: number;
  /** How many of them were handed over, by another caller of the process or by the store. */
  readonly handedOver: number;
  readonly timedOut: number;
  readonly busy: number;
  readonly lost: number;
  /** How long callers waited until they had the lock or gave up; absent if nobody did. */
  readonly wait?: Percentiles;
  /** How long the lock was held; absent if nobody released it. */
  readonly hold?: Percentiles;
}

/** Each value is up to 20 % too high. */
export interface Percentiles {
  readonly p50: number;
  readonly p99: number;
}

export interface TemplateRow extends Figures {
  readonly template: string;
}

export interface HotKeyRow {
  readonly key: string;
  readonly waits: number;
  readonly waitedMs: number;
}

/** A process with a lock client. */
export interface ProcessRow {
  /** `<host>-<pid>-<random>`: how the names of its members begin. */
  readonly id: string;
  readonly host: string | undefined;
  readonly pid: number | undefined;
  /** When its client was created; absent if it doesn't report anything. */
  readonly since?: number;
  readonly holds: number;
  readonly waits: number;
  /** The first keys that it holds. */
  readonly holding: readonly string[];
  /** The first keys that it waits for. */
  readonly waitingFor: readonly string[];
}

/** What else a page needs to keep its list of tasks up to date. */
export interface TaskList {
  /** Whether the frame has all tasks, so that the page forgets those that it knows. */
  readonly all: boolean;
  /** The keys of tasks that no longer exist. */
  readonly gone: readonly string[];
  /** Whether the server is still looking for tasks. */
  readonly isLoading: boolean;
}

/** A scheduled task. Processes of all releases report these too, with only the runs, the misses and the skips. */
export interface TaskRow {
  /** The key of its lock, such as `scheduler:report`. */
  readonly key: string;
  /** The last runs, the latest first. */
  readonly runs: readonly TaskRun[];
  /** The latest report of missed ticks. */
  readonly missed?: { readonly tick: number; readonly count: number } | undefined;
  /** When the last successful run ended. */
  readonly lastSuccess?: number | undefined;
  /** Where the last tick was skipped, because another process had it. */
  readonly skipped: readonly TaskSkip[];
  /** Such as `0 2 * * * Europe/Paris`. */
  readonly schedule?: string | undefined;
  readonly nextTick?: number | undefined;
  /** Whether `nextTick` had passed when the record was read, and no node had taken it. */
  readonly isOverdue?: boolean;
  /** The latest run that failed, even if it has left `runs`. */
  readonly lastFailure?: TaskRun | undefined;
  /** A tick that waits for its next attempt. */
  readonly retry?: { readonly tick: number; readonly attempt: number; readonly at: number } | undefined;
  /** Set while the task is paused. Without `until`, that lasts until somebody resumes it. */
  readonly pause?: { readonly since: number; readonly until?: number | undefined; readonly by: string } | undefined;
  /** Who last ended a pause, and when. */
  readonly resumed?: { readonly at: number; readonly by: string } | undefined;
}

/** The last tick that a process didn't run. */
export interface TaskSkip {
  readonly at: number;
  readonly host: string;
  readonly pid: number;
  readonly code: string;
}

export interface TaskRun {
  /** When it began. */
  readonly at: number;
  /** How long it took; absent while it runs. */
  readonly ms?: number;
  readonly failed: boolean;
  /** Whether its node died or lost the lock. It has no `ms` then. */
  readonly abandoned?: boolean;
  /** Whether it failed and was the last attempt at its tick. */
  readonly exhausted?: boolean;
  readonly tick?: number;
  readonly attempt?: number;
  /** The name and first line of its error. */
  readonly error?: string;
  /** Who started it, if it was run by hand. */
  readonly by?: string;
  readonly host: string;
  readonly pid: number;
}
