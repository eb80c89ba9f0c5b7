import type { Warnings } from '../../shared/warnings.js';
import type { AcquireTelemetry, ClientTelemetry, HoldTelemetry } from '../../shared/telemetry.js';

/** Creates the telemetry that logs every step of every lock, for the option `debug`. */
export function createDebugLog(warnings: Warnings): ClientTelemetry {
  const log = (key: string, what: string): void => warnings.debug(`Lock "${key}" ${what}`);
  const hold = (key: string): HoldTelemetry => ({
    renewalFailed: (cause) => log(key, `wasn't renewed, retrying: ${String(cause)}`),
    ended: ({ outcome, heldMs }) => log(key, `${ENDS[outcome]} after ${formatMs(heldMs)}`),
  });
  return {
    acquiring: ({ key }): AcquireTelemetry => ({
      waiting: () => log(key, 'is busy, waiting'),
      acquired: ({ path, waitedMs, fencingToken }) => {
        log(key, `was acquired in ${formatMs(waitedMs)} (${path}, fencing token ${fencingToken})`);
        return hold(key);
      },
      refused: ({ error, waitedMs }) => log(key, `wasn't acquired in ${formatMs(waitedMs)}: ${error.code}`),
    }),
  };
}

const ENDS = {
  released: 'was released',
  kept: 'was released, but is not free yet,',
  lost: 'was lost',
  unknown: 'was released, without confirmation from Redis,',
} as const;

function formatMs(ms: number): string {
  return `${ms < 10 ? ms.toFixed(1) : Math.round(ms)} ms`;
}
