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

const MAX_FIRINGS = 1_000;

/** This node's statistics since it started. The demo reads them from `/stats`. */
@Injectable()
export class StatsService {
  /** How many orders the unique index has rejected. */
  indexHits = 0;
  readonly firings: Firing[] = [];

  recordFiring(fields: Omit<Firing, 'at'>): Firing {
    const firing = { at: Date.now(), ...fields };
    this.firings.push(firing);
    if (this.firings.length > MAX_FIRINGS) this.firings.shift();
    return firing;
  }
}
