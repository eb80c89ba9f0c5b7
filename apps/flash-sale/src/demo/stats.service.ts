import { Injectable } from '@nestjs/common';

/** One node's turn at the scheduled job: whether it ran it or left it to another node. */
export interface Firing {
  /** ms since the epoch. */
  readonly at: number;
  readonly ran: boolean;
  /** The scheduled time that a run is for, in ms since the epoch; absent if it was started by hand. */
  readonly tick?: number;
  readonly attempt?: number;
  /** Whether the run has written its report. */
  done?: boolean;
}

const MAX_FIRINGS = 1_000;

/** What this node has seen since it started; the demo reads it. */
@Injectable()
export class StatsService {
  /** How often the unique index had to refuse an order. */
  indexHits = 0;
  readonly firings: Firing[] = [];

  recordFiring(fields: Omit<Firing, 'at'>): Firing {
    const firing = { at: Date.now(), ...fields };
    this.firings.push(firing);
    if (this.firings.length > MAX_FIRINGS) this.firings.shift();
    return firing;
  }
}
