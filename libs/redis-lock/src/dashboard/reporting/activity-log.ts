import { newTally, POINT_MS, POINTS, type Point, type Tally } from './messages.js';

/** The most templates that a point has by themselves. */
const MAX_TEMPLATES = 50;

/** Stands for all templates beyond that. */
const OTHERS = '(others)';

/** Counts what the locks of a process do, in points of {@link POINT_MS}. It remembers {@link POINTS} of them. */
export class ActivityLog {
  private points: { readonly at: number; readonly tallies: Map<string, Tally> }[] = [];

  /** What is counted now for a template. */
  tally(template: string): Tally {
    const { tallies } = this.current();
    const existing = tallies.get(template);
    if (existing) return existing;
    if (tallies.size >= MAX_TEMPLATES && template !== OTHERS) return this.tally(OTHERS);
    const tally = newTally();
    tallies.set(template, tally);
    return tally;
  }

  /** The points that began after a time and are over. */
  after(time: number): Point[] {
    const lastComplete = Date.now() - POINT_MS;
    return this.points
      .filter(({ at }) => at > time && at <= lastComplete)
      .map(({ at, tallies }) => ({ at, tallies: Object.fromEntries(tallies) }));
  }

  private current(): { readonly tallies: Map<string, Tally> } {
    const at = Math.floor(Date.now() / POINT_MS) * POINT_MS;
    const last = this.points.at(-1);
    if (last?.at === at) return last;
    const point = { at, tallies: new Map<string, Tally>() };
    const oldest = at - POINTS * POINT_MS;
    this.points = [...this.points.filter((each) => each.at > oldest && each.at < at), point];
    return point;
  }
}
