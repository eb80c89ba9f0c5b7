import type { ClientTelemetry } from '../../shared/telemetry.js';
import { createChannelTelemetry } from './diagnostics-channels.js';
import { combineTelemetry } from './combine-telemetry.js';

/** Everybody who hears about the locks of a client. */
export class TelemetryListeners {
  /** Those who always listen; undefined if nobody does. */
  telemetry: ClientTelemetry | undefined;
  /** The same, together with the diagnostics channels. */
  withChannels: ClientTelemetry;
  /** Whether one of them hears about the commands of the store. */
  wantsCommands = false;
  private readonly all: ClientTelemetry[] = [];
  private readonly channels: ClientTelemetry;

  constructor(
    client: string,
    private readonly complain: (error: unknown) => void,
  ) {
    this.channels = createChannelTelemetry(client);
    this.withChannels = combineTelemetry([this.channels], complain);
  }

  add(telemetry: ClientTelemetry): void {
    this.all.push(telemetry);
    this.telemetry = this.all.length > 1 ? combineTelemetry([...this.all], this.complain) : telemetry;
    this.withChannels = combineTelemetry([this.channels, ...this.all], this.complain);
    this.wantsCommands ||= telemetry.answered !== undefined;
  }
}
