import type { AcquireTelemetry, ClientTelemetry, HoldTelemetry } from '../../shared/telemetry.js';

type Complain = (error: unknown) => void;

/** Makes several telemetries one. Each hears everything, even if another one throws. */
export function together(all: readonly ClientTelemetry[], complain: Complain): ClientTelemetry {
  return {
    expected: (lock) => void each(all, complain, (one) => one.expected?.(lock)),
    acquiring: (lock) =>
      acquireTogether(
        each(all, complain, (one) => one.acquiring?.(lock)),
        complain,
      ),
    coalesced: (lock) => void each(all, complain, (one) => one.coalesced?.(lock)),
    renewed: (lock, error) => void each(all, complain, (one) => one.renewed?.(lock, error)),
    taskDue: (run) => void each(all, complain, (one) => one.taskDue?.(run)),
    taskProblem: (problem) => void each(all, complain, (one) => one.taskProblem?.(problem)),
    taskRecorded: (history) => void each(all, complain, (one) => one.taskRecorded?.(history)),
    answered: (command) => void each(all, complain, (one) => one.answered?.(command)),
    closed: () => void each(all, complain, (one) => one.closed?.()),
  };
}

function acquireTogether(all: readonly AcquireTelemetry[], complain: Complain): AcquireTelemetry | undefined {
  if (all.length === 0) return undefined;
  return {
    waiting: () => void each(all, complain, (one) => one.waiting?.()),
    acquired: (how) =>
      holdTogether(
        each(all, complain, (one) => one.acquired?.(how)),
        complain,
      ),
    refused: (how) => void each(all, complain, (one) => one.refused?.(how)),
    dropped: () => void each(all, complain, (one) => one.dropped?.()),
  };
}

function holdTogether(all: readonly HoldTelemetry[], complain: Complain): HoldTelemetry | undefined {
  if (all.length === 0) return undefined;
  return {
    trace: all.find(({ trace }) => trace !== undefined)?.trace,
    run: (work) => all.reduceRight((inner, one) => () => (one.run ? one.run(inner) : inner()), work)(),
    renewalFailed: (cause) => void each(all, complain, (one) => one.renewalFailed?.(cause)),
    ended: (how) => void each(all, complain, (one) => one.ended?.(how)),
  };
}

/** Calls each telemetry, and returns what they answer. */
function each<Telemetry, Answer>(
  all: readonly Telemetry[],
  complain: Complain,
  call: (one: Telemetry) => Answer | undefined | void,
): Answer[] {
  const answers: Answer[] = [];
  for (const one of all) {
    try {
      const answer = call(one);
      if (answer instanceof Promise) answer.catch(complain);
      else if (answer) answers.push(answer);
    } catch (error) {
      complain(error);
    }
  }
  return answers;
}
