import { Injectable } from '@nestjs/common';

/** One firing of the scheduled report on this node, which either ran or skipped it. */
export interface Firing {
  /** ms since the epoch. */
  readonly at: number;
  readonly ran: boolean;
  /** The scheduled time of the run, in ms since the epoch. A manual run has none. */
  readonly tick?: number;
  readonly attempt?: number;
  /** Whether the run has written its report. */
  done?: boolean;
}

/** Consecutive ticks that the library has reported as missed. Both ends are included, and are in ms since the epoch. */
export interface MissedTicks {
  readonly firstTick: number;
  readonly tick: number;
}

const MAX_ENTRIES = 1_000;

/** This node's statistics since it started. The demo reads them from `/stats`. */
@Injectable()
export class StatsService {
  /** How many orders the unique index has rejected. */
  indexHits = 0;
  readonly firings: Firing[] = [];
  readonly missed: MissedTicks[] = [];

  recordFiring(fields: Omit<Firing, 'at'>): Firing {
    const firing = { at: Date.now(), ...fields };
    this.firings.push(firing);
    if (this.firings.length > MAX_ENTRIES) this.firings.shift();
    return firing;
  }

  recordMissed(ticks: MissedTicks): void {
    this.missed.push(ticks);
    if (this.missed.length > MAX_ENTRIES) this.missed.shift();
  }
}
