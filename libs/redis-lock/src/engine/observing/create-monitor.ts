import { inspect } from 'node:util';
import type { Deadlines } from '../../shared/deadlines.js';
import type { Warnings } from '../../shared/warnings.js';
import type { LockTelemetry, ObservedClient } from '../../shared/telemetry.js';
import type { LockStore } from '../../store/lock-store.js';
import type { ClientSettings } from '../model/settings.js';
import { TelemetryListeners } from './telemetry-listeners.js';
import { hasCommandSubscribers } from './diagnostics-channels.js';
import { HolderTraces } from './holder-trace.js';
import { createDebugLog } from './debug-log.js';
import { LongHolds } from './long-holds.js';
import { Monitor } from './monitor.js';
import { SlowWaits } from './slow-waits.js';

/** The telemetry options of a client. */
export interface Observers {
  /** The name of the client; see {@link ObservedClient}. */
  readonly name: string;
  readonly telemetry: LockTelemetry | undefined;
}

interface Deps {
  readonly store: LockStore;
  readonly deadlines: Deadlines;
  readonly settings: ClientSettings;
  readonly warnings: Warnings;
  /** The methods of the client that telemetry may call. */
  readonly client: Omit<ObservedClient, 'name'>;
}

/** Creates the monitor of a client, and connects it to the telemetry, the debug log and the diagnostics channels. */
export function createMonitor(
  { name, telemetry }: Observers,
  { store, deadlines, settings, warnings, client }: Deps,
): Monitor {
  const onError = (error: unknown): void =>
    warnings.warn('TELEMETRY_FAILED', `Lock telemetry threw: ${inspect(error)}`, { once: 'client' });
  const listeners = new TelemetryListeners(name, onError);
  if (settings.debug) listeners.add(createDebugLog(warnings));
  if (telemetry) {
    const [problems, renewalLag] = [() => client.problems(), () => client.renewalLag()];
    listeners.add(telemetry.observe({ name, problems, renewalLag }));
  }
  const monitor = new Monitor({
    listeners,
    traces: new HolderTraces(store, deadlines),
    slowWaits: new SlowWaits(settings.slowWaitMs, warnings),
    longHolds: new LongHolds(warnings),
    onError,
  });
  store.observe?.({
    get isWanted() {
      return listeners.wantsCommands || hasCommandSubscribers();
    },
    answered: (command) => monitor.onCommand(command),
  });
  return monitor;
}
