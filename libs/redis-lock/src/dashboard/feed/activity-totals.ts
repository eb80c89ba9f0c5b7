import { isDeepStrictEqual } from 'node:util';
import type { Activity, ActivityPoint, Figures, TemplateRow } from '../frames.js';
import { addTo, toPercentiles } from '../reporting/histogram.js';
import { newTally, POINT_MS, POINTS, type Point, type Tally } from '../reporting/messages.js';

export const TIMING: Pick<Activity, 'every' | 'keep'> = { every: POINT_MS, keep: POINTS };

/** How long after the end of a point it's first shown, in ms. Later reports still correct it. */
const REPORT_DELAY_MS = POINT_MS + 500;

type ByTemplate = ReadonlyMap<string, Tally>;

/** The part of the report collector that the totals need. */
interface PointSource {
  pointsAt(at: number): readonly Point[];
}

/** The sum of all processes' points that start at one time. */
interface Total {
  readonly parts: ReadonlySet<Point>;
  readonly tallies: ByTemplate;
  readonly point: ActivityPoint;
}

/** Adds up the recent activity of all processes. */
export class ActivityTotals {
  /** A point keeps its identity until its figures change, so `===` detects changes. */
  points: readonly ActivityPoint[] = [];
  /** The sums of all points by template, the most contended first. */
  templates: readonly TemplateRow[] = [];
  private totals: ReadonlyMap<number, Total> = new Map();

  constructor(private readonly collector: PointSource) {}

  update(): void {
    const last = Math.floor((Date.now() - REPORT_DELAY_MS) / POINT_MS - 1) * POINT_MS;
    const totals = Array.from({ length: POINTS }, (_, index) => this.totalAt(last - (POINTS - 1 - index) * POINT_MS));
    this.totals = new Map(totals.map((total) => [total.point.at, total]));
    if (totals.every(({ point }, index) => point === this.points[index])) return;
    this.points = totals.map(({ point }) => point);
    this.templates = toTemplateRows(totals.map(({ tallies }) => tallies));
  }

  /** This runs for every frame, so it adds up only what has been reported anew. */
  private totalAt(at: number): Total {
    const [parts, before] = [new Set(this.collector.pointsAt(at)), this.totals.get(at)];
    // The earlier sum still holds, unless a process has sent a newer version of its point.
    const base = before?.parts.isSubsetOf(parts) ? before : undefined;
    if (base?.parts.size === parts.size) return base;
    const added = [...(base ? parts.difference(base.parts) : parts)];
    const tallies = sumTallies([...(base?.tallies ?? []), ...added.flatMap((part) => Object.entries(part.tallies))]);
    const isSame = before && isDeepStrictEqual(tallies, before.tallies);
    return { parts, tallies, point: isSame ? before.point : toActivityPoint(at, tallies) };
  }
}

function toActivityPoint(at: number, byTemplate: ByTemplate): ActivityPoint {
  const total = newTally();
  for (const tally of byTemplate.values()) add(total, tally);
  const templates = [...byTemplate].map(([template, tally]) => [template, toFigures(tally)] as const);
  return { at, total: toFigures(total), templates: Object.fromEntries(templates) };
}

function toTemplateRows(points: readonly ByTemplate[]): TemplateRow[] {
  const sums = sumTallies(points.flatMap((point) => [...point]));
  const rows = [...sums].map(([template, tally]) => ({ template, ...toFigures(tally) }));
  const contention = ({ timedOut, busy, failed = {}, lost, handedOver }: Figures): number =>
    Object.values(failed).reduce((sum, count) => sum + count, lost + timedOut + busy + handedOver);
  return rows.sort((one, other) => contention(other) - contention(one) || other.acquired - one.acquired);
}

function sumTallies(tallies: readonly (readonly [template: string, Tally])[]): ByTemplate {
  const sums = new Map<string, Tally>();
  for (const [template, tally] of tallies) {
    const sum = sums.get(template) ?? newTally();
    add(sum, tally);
    sums.set(template, sum);
  }
  return sums;
}

const COUNTS = ['acquired', 'handedOver', 'timedOut', 'busy', 'lost'] as const;

function add(sum: Tally, tally: Tally): void {
  for (const name of COUNTS) sum[name] += tally[name];
  if (tally.failed) addTo((sum.failed ??= {}), tally.failed);
  addTo(sum.waits, tally.waits);
  addTo(sum.holds, tally.holds);
}

function toFigures({ waits, holds, ...counts }: Tally): Figures {
  const [wait, hold] = [toPercentiles(waits), toPercentiles(holds)];
  return { ...counts, ...(wait && { wait }), ...(hold && { hold }) };
}
