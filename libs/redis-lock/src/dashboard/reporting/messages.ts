import type { HotKeyRow, LockEvent, TaskRow } from '../frames.js';
import type { Histogram } from './histogram.js';

/**
 * The channel on which pages ask all processes for their reports. The answers come back on one of the page's own. The
 * number is the version of the messages: who speaks another one isn't heard.
 */
export const BROADCAST_CHANNEL = 'everybody/1';

/** How long each point of the activity lasts, in ms. All processes begin them at the same time. */
export const POINT_MS = 3_000;

/** How many points a process keeps. */
export const POINTS = 100;

/** The most keys in a question. */
export const MAX_KEYS = 20;

/** Asks all processes what their locks do. */
export interface ReportRequest {
  /** The channel for the answers. */
  readonly ask: string;
  /** Only points that began later, in ms since the epoch. */
  readonly after: number;
  /** The keys whose events somebody is looking at, {@link MAX_KEYS} at most. */
  readonly keys: readonly string[];
}

/** Returns undefined for what isn't a message of ours: whoever may publish can write anything. */
export function parseMessage(text: string): ReportRequest | Report | undefined {
  try {
    const message = JSON.parse(text) as Partial<ReportRequest & Report> | null;
    const isRequest = typeof message?.ask === 'string' && typeof message.after === 'number' && isList(message.keys);
    const isReport =
      typeof message?.id === 'string' && Boolean(message.events) && REPORT_LISTS.every((name) => isList(message[name]));
    return isRequest || isReport ? (message as ReportRequest | Report) : undefined;
  } catch {
    return undefined;
  }
}

const REPORT_LISTS = ['points', 'waits', 'tasks', 'hotKeys'] as const;

function isList(value: unknown): boolean {
  return Array.isArray(value) && value.every((each) => each !== null);
}

/** What one process answers. */
export interface Report {
  /** `<host>-<pid>-<random>`: how the names of its members begin. */
  readonly id: string;
  readonly host: string;
  readonly pid: number;
  /** When its client was created, in ms since the epoch. */
  readonly since: number;
  readonly points: readonly Point[];
  /** The keys that its callers wait for, how many do, and since when. */
  readonly waits: readonly Waits[];
  /** What happened to the keys in the question. */
  readonly events: Readonly<Record<string, readonly LockEvent[]>>;
  readonly tasks: readonly TaskRow[];
  readonly hotKeys: readonly HotKeyRow[];
}

export interface Waits {
  readonly key: string;
  /** Candidates of an election don't count: they are meant to wait. */
  readonly callers: number;
  readonly since: number;
}

/** What happened in one stretch of time, by template. */
export interface Point {
  /** When it began, in ms since the epoch. */
  readonly at: number;
  readonly tallies: Readonly<Record<string, Tally>>;
}

export interface Tally {
  acquired: number;
  handedOver: number;
  timedOut: number;
  busy: number;
  lost: number;
  readonly waits: Histogram;
  readonly holds: Histogram;
}

export function newTally(): Tally {
  return { acquired: 0, handedOver: 0, timedOut: 0, busy: 0, lost: 0, waits: {}, holds: {} };
}
