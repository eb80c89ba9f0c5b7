import type { Reopened } from '../../client/inspecting/forced-release.js';
import { KEPT_RUNS } from '../../client/tasks/data/task-record.js';
import { TASK_PREFIX } from '../../client/tasks/data/task-keys.js';
import { LOCK_ERROR_CODES } from '../../shared/lock.errors.js';
import { parseJson } from '../../shared/parse-json.js';
import {
  isFlag,
  isNumber,
  isText,
  listOf,
  objectOf,
  oneOf,
  optional,
  recordOf,
  type Shape,
} from '../../shared/shapes.js';
import type { RecordedRun } from '../../shared/task-status.js';
import { LOCK_EVENTS, type LockEvent, type TaskSkip } from '../frames.js';
import type { Callers, Point, Report, ReportedHotKey, ReportRequest, Tally, Waits } from './messages.js';

/** Longer than any real message about the end of a cooldown, in characters. Each process keeps thousands of those. */
const MAX_REOPENED_LENGTH = 8_000;

/** Longer than any real list in a message, and short enough to be spread into arguments. */
const MAX_ITEMS = 1_000;

/** The histogram's bucket for 2,000 years. */
const MAX_BUCKET = 200;

const list = (shape: Shape): Shape => listOf(shape, MAX_ITEMS);

const [mayBeText, mayBeNumber, mayBeFlag] = [isText, isNumber, isFlag].map(optional) as [Shape, Shape, Shape];
const WHERE = { at: isNumber, host: isText, pid: isNumber };

const isReopened = objectOf<Reopened>({ ...WHERE, key: isText, by: isText });

const isRequest = objectOf<ReportRequest>({
  ask: isText,
  after: mayBeNumber,
  until: mayBeNumber,
  historyOf: optional(list(isText)),
  keys: list(isText),
});

const isHistogram = recordOf(isNumber, (bucket) => Number(bucket) <= MAX_BUCKET);

const isTally = objectOf<Tally>({
  acquired: isNumber,
  handedOver: isNumber,
  timedOut: isNumber,
  busy: isNumber,
  failed: optional(recordOf(isNumber, oneOf(LOCK_ERROR_CODES))),
  lost: isNumber,
  waits: isHistogram,
  holds: isHistogram,
});

const COUNTED = { callers: isNumber, since: isNumber };
const CALLERS = {
  ...COUNTED,
  permits: mayBeNumber,
  fair: optional(list(isText)),
  ordinary: optional(objectOf(COUNTED)),
};

const isEvent = objectOf<LockEvent>({
  ...WHERE,
  what: oneOf(LOCK_EVENTS),
  times: isNumber,
  ms: mayBeNumber,
  token: optional(Number.isFinite),
  detail: mayBeText,
});

const isRun = objectOf<RecordedRun>({
  ...WHERE,
  ms: mayBeNumber,
  failed: isFlag,
  abandoned: mayBeFlag,
  exhausted: mayBeFlag,
  error: mayBeText,
  by: mayBeText,
  byListener: mayBeFlag,
  tick: mayBeNumber,
  attempt: mayBeNumber,
});

const isTask = objectOf({
  key: (key) => typeof key === 'string' && key.startsWith(TASK_PREFIX),
  runs: listOf(isRun, KEPT_RUNS),
  lastSuccess: mayBeNumber,
  missed: optional(objectOf({ tick: isNumber, count: isNumber })),
  skipped: list(objectOf<TaskSkip>({ ...WHERE, code: isText })),
});

const isHotKey = objectOf<ReportedHotKey>({
  key: isText,
  waits: isNumber,
  waitedMs: isNumber,
  windows: list((window) => Array.isArray(window) && window.length === 3 && window.every(isNumber)),
});

const isReport = objectOf<Report>({
  id: isText,
  host: isText,
  pid: isNumber,
  version: isText,
  since: isNumber,
  after: mayBeNumber,
  until: mayBeNumber,
  points: list(objectOf<Point>({ at: isNumber, tallies: recordOf(isTally) })),
  waits: list(objectOf<Waits>({ ...CALLERS, key: isText, shares: optional(list(objectOf<Callers>(CALLERS))) })),
  readers: optional(recordOf(isNumber)),
  events: recordOf(list(isEvent)),
  tasks: list(isTask),
  hotKeys: list(isHotKey),
  isLast: mayBeFlag,
});

/** A message on one of the dashboard's channels. It has none of these fields if it's invalid. */
interface Message {
  readonly request?: ReportRequest;
  readonly report?: Report;
  readonly reopened?: Reopened;
}

export function parseMessage(text: string): Message {
  const message = parseJson(text);
  if (isRequest(message)) return { request: message as ReportRequest };
  if (isReport(message)) return { report: message as Report };
  return text.length <= MAX_REOPENED_LENGTH && isReopened(message) ? { reopened: message as Reopened } : {};
}
