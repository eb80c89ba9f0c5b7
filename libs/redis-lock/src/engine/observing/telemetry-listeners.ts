import type { ClientTelemetry } from '../../shared/telemetry.js';
import { createChannelTelemetry } from './diagnostics-channels.js';
import { combineTelemetry } from './combine-telemetry.js';

/** All telemetries of a client. */
export class TelemetryListeners {
  /** The telemetries that always listen, combined into one; undefined if there are none. */
  telemetry: ClientTelemetry | undefined;
  /** The same, together with the diagnostics channels. */
  withChannels: ClientTelemetry;
  /** Whether any telemetry wants the store's commands. */
  wantsCommands = false;
  private readonly all: ClientTelemetry[] = [];
  private readonly channels: ClientTelemetry;

  constructor(
    client: string,
    private readonly onError: (error: unknown) => void,
  ) {
    this.channels = createChannelTelemetry(client);
    this.withChannels = combineTelemetry([this.channels], onError);
  }

  add(telemetry: ClientTelemetry): void {
    this.all.push(telemetry);
    this.telemetry = this.all.length > 1 ? combineTelemetry([...this.all], this.onError) : telemetry;
    this.withChannels = combineTelemetry([this.channels, ...this.all], this.onError);
    this.wantsCommands ||= telemetry.answered !== undefined;
  }
}
