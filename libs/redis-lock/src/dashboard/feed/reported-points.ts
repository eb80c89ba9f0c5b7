import { KEEP_POINTS_MS, POINT_MS, type Point } from '../reporting/messages.js';

/** The activity that one process has reported, and for which time it's complete. Times are in ms since the epoch. */
export class ReportedPoints {
  /** No point that began between these two times is missing. */
  private known = { after: Infinity, until: -Infinity };
  private readonly byStart = new Map<number, Point>();

  /** @param startedAt when the process's client was created. */
  constructor(private readonly startedAt: number) {}

  /** The time before which points may be missing; undefined if none is. */
  get missingUntil(): number | undefined {
    const { after } = this.known;
    return after > Math.max(this.startedAt - POINT_MS, Date.now() - KEEP_POINTS_MS) ? after + POINT_MS : undefined;
  }

  at(start: number): Point | undefined {
    return this.byStart.get(start);
  }

  /** Adds the points of a report, which has all that began between the two times. */
  add(points: readonly Point[], after: number, until: number): void {
    const { byStart, known } = this;
    for (const point of points) byStart.set(point.at, point);
    for (const at of byStart.keys()) if (Math.abs(Date.now() - at) > KEEP_POINTS_MS) byStart.delete(at);
    // With Redlock, an earlier report can arrive later.
    if (until < known.until) return;
    // A process that has missed a request leaves a gap.
    this.known = { after: after <= known.until ? Math.min(after, known.after) : after, until };
  }
}
