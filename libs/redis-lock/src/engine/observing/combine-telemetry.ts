import type { AcquireTelemetry, ClientTelemetry, HoldTelemetry } from '../../shared/telemetry.js';
import { catchRejection } from '../../shared/catch-rejection.js';

type ErrorHandler = (error: unknown) => void;

/** Combines several telemetries into one. Each receives every call, even if another throws. */
export function combineTelemetry(all: readonly ClientTelemetry[], onError: ErrorHandler): ClientTelemetry {
  return {
    expected: (lock) => void callEach(all, onError, (telemetry) => telemetry.expected?.(lock)),
    acquiring: (lock) =>
      combineAcquireTelemetry(
        callEach(all, onError, (telemetry) => telemetry.acquiring?.(lock)),
        onError,
      ),
    coalesced: (lock) => void callEach(all, onError, (telemetry) => telemetry.coalesced?.(lock)),
    renewed: (lock, error) => void callEach(all, onError, (telemetry) => telemetry.renewed?.(lock, error)),
    taskDue: (run) => void callEach(all, onError, (telemetry) => telemetry.taskDue?.(run)),
    taskProblem: (problem) => void callEach(all, onError, (telemetry) => telemetry.taskProblem?.(problem)),
    taskRecorded: (history) => void callEach(all, onError, (telemetry) => telemetry.taskRecorded?.(history)),
    taskRemoved: (task) => void callEach(all, onError, (telemetry) => telemetry.taskRemoved?.(task)),
    answered: (command) => void callEach(all, onError, (telemetry) => telemetry.answered?.(command)),
    closed: () => void callEach(all, onError, (telemetry) => telemetry.closed?.()),
  };
}

function combineAcquireTelemetry(
  all: readonly AcquireTelemetry[],
  onError: ErrorHandler,
): AcquireTelemetry | undefined {
  if (all.length === 0) return undefined;
  return {
    waiting: () => void callEach(all, onError, (telemetry) => telemetry.waiting?.()),
    acquired: (details) =>
      combineHoldTelemetry(
        callEach(all, onError, (telemetry) => telemetry.acquired?.(details)),
        onError,
      ),
    refused: (details) => void callEach(all, onError, (telemetry) => telemetry.refused?.(details)),
    dropped: () => void callEach(all, onError, (telemetry) => telemetry.dropped?.()),
  };
}

function combineHoldTelemetry(all: readonly HoldTelemetry[], onError: ErrorHandler): HoldTelemetry | undefined {
  if (all.length === 0) return undefined;
  return {
    trace: all.find(({ trace }) => trace !== undefined)?.trace,
    run: (work) =>
      all.reduceRight((inner, telemetry) => () => (telemetry.run ? telemetry.run(inner) : inner()), work)(),
    renewalFailed: (cause) => void callEach(all, onError, (telemetry) => telemetry.renewalFailed?.(cause)),
    ended: (details) => void callEach(all, onError, (telemetry) => telemetry.ended?.(details)),
  };
}

/** Calls each telemetry, and returns their results. */
function callEach<Telemetry, Result>(
  all: readonly Telemetry[],
  onError: ErrorHandler,
  call: (telemetry: Telemetry) => Result | undefined | void,
): Result[] {
  const results: Result[] = [];
  for (const telemetry of all) {
    try {
      const result = catchRejection(call(telemetry), onError);
      if (result) results.push(result);
    } catch (error) {
      onError(error);
    }
  }
  return results;
}
