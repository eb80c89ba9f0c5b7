import { KEEP_POINTS_MS, newTally, POINT_MS, type Point, type Tally } from './messages.js';

/** The most templates that a point counts separately. */
const MAX_TEMPLATES = 50;

/** The label for all further templates. */
const OTHERS = '(others)';

/** Counts a process's lock activity in points of {@link POINT_MS}, and keeps them for {@link KEEP_POINTS_MS}. */
export class ActivityLog {
  private points: { readonly at: number; readonly tallies: Map<string, Tally> }[] = [];

  /** Returns a template's counters in the current point. */
  tally(template: string): Tally {
    const { tallies } = this.current();
    const existing = tallies.get(template);
    if (existing) return existing;
    if (tallies.size >= MAX_TEMPLATES && template !== OTHERS) return this.tally(OTHERS);
    const tally = newTally();
    tallies.set(template, tally);
    return tally;
  }

  /** The points that began after a time. */
  after(time: number): Point[] {
    return this.points
      .filter(({ at }) => at > time)
      .map(({ at, tallies }) => ({ at, tallies: Object.fromEntries(tallies) }));
  }

  private current(): { readonly tallies: Map<string, Tally> } {
    const at = Math.floor(Date.now() / POINT_MS) * POINT_MS;
    const last = this.points.at(-1);
    if (last?.at === at) return last;
    const point = { at, tallies: new Map<string, Tally>() };
    const oldest = at - KEEP_POINTS_MS;
    this.points = [...this.points.filter((each) => each.at > oldest && each.at < at), point];
    return point;
  }
}
