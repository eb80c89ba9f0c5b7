import type { AcquireTelemetry, ClientTelemetry, HoldTelemetry } from '../../shared/telemetry.js';

type ErrorHandler = (error: unknown) => void;

/** Makes several telemetries one. Each hears everything, even if another one throws. */
export function combineTelemetry(all: readonly ClientTelemetry[], complain: ErrorHandler): ClientTelemetry {
  return {
    expected: (lock) => void callEach(all, complain, (one) => one.expected?.(lock)),
    acquiring: (lock) =>
      combineAcquireTelemetry(
        callEach(all, complain, (one) => one.acquiring?.(lock)),
        complain,
      ),
    coalesced: (lock) => void callEach(all, complain, (one) => one.coalesced?.(lock)),
    renewed: (lock, error) => void callEach(all, complain, (one) => one.renewed?.(lock, error)),
    taskDue: (run) => void callEach(all, complain, (one) => one.taskDue?.(run)),
    taskProblem: (problem) => void callEach(all, complain, (one) => one.taskProblem?.(problem)),
    taskRecorded: (history) => void callEach(all, complain, (one) => one.taskRecorded?.(history)),
    answered: (command) => void callEach(all, complain, (one) => one.answered?.(command)),
    closed: () => void callEach(all, complain, (one) => one.closed?.()),
  };
}

function combineAcquireTelemetry(
  all: readonly AcquireTelemetry[],
  complain: ErrorHandler,
): AcquireTelemetry | undefined {
  if (all.length === 0) return undefined;
  return {
    waiting: () => void callEach(all, complain, (one) => one.waiting?.()),
    acquired: (how) =>
      combineHoldTelemetry(
        callEach(all, complain, (one) => one.acquired?.(how)),
        complain,
      ),
    refused: (how) => void callEach(all, complain, (one) => one.refused?.(how)),
    dropped: () => void callEach(all, complain, (one) => one.dropped?.()),
  };
}

function combineHoldTelemetry(all: readonly HoldTelemetry[], complain: ErrorHandler): HoldTelemetry | undefined {
  if (all.length === 0) return undefined;
  return {
    trace: all.find(({ trace }) => trace !== undefined)?.trace,
    run: (work) => all.reduceRight((inner, one) => () => (one.run ? one.run(inner) : inner()), work)(),
    renewalFailed: (cause) => void callEach(all, complain, (one) => one.renewalFailed?.(cause)),
    ended: (how) => void callEach(all, complain, (one) => one.ended?.(how)),
  };
}

/** Calls each telemetry, and returns what they answer. */
function callEach<Telemetry, Result>(
  all: readonly Telemetry[],
  complain: ErrorHandler,
  call: (one: Telemetry) => Result | undefined | void,
): Result[] {
  const results: Result[] = [];
  for (const one of all) {
    try {
      const result = call(one);
      if (result instanceof Promise) result.catch(complain);
      else if (result) results.push(result);
    } catch (error) {
      complain(error);
    }
  }
  return results;
}
