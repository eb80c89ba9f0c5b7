import type { Activity, ActivityPoint, Figures, TemplateRow } from '../frames.js';
import { addTo, toPercentiles } from '../reporting/histogram.js';
import { newTally, POINT_MS, POINTS, type Point, type Tally } from '../reporting/messages.js';

export const TIMING: Pick<Activity, 'every' | 'keep'> = { every: POINT_MS, keep: POINTS };

/** How long after the end of a point its reports may take to arrive, in ms. */
const REPORT_DELAY_MS = POINT_MS + 500;

type ByTemplate = ReadonlyMap<string, Tally>;

/** The part of the report collector that the totals need. */
interface PointSource {
  /** Grows when a process reports for the first time, which adds its earlier points. */
  readonly processesSeen: number;
  pointsAt(at: number): readonly Point[];
}

/** Adds up the recent activity of all processes. */
export class ActivityTotals {
  points: readonly ActivityPoint[] = [];
  /** The sums of all points by template, the most contended first. */
  templates: readonly TemplateRow[] = [];
  /** Changes when earlier points have changed, because a new process has reported its history. */
  revision = 0;
  private talliesByTime: ReadonlyMap<number, ByTemplate> = new Map();

  constructor(private readonly collector: PointSource) {}

  update(): void {
    const { collector, revision, talliesByTime } = this;
    const last = Math.floor((Date.now() - REPORT_DELAY_MS) / POINT_MS - 1) * POINT_MS;
    if (revision === collector.processesSeen && talliesByTime.has(last)) return;
    const known = revision === collector.processesSeen ? talliesByTime : undefined;
    const times = Array.from({ length: POINTS }, (_, index) => last - (POINTS - 1 - index) * POINT_MS);
    this.talliesByTime = new Map(times.map((at) => [at, known?.get(at) ?? sumByTemplate(collector.pointsAt(at))]));
    this.points = [...this.talliesByTime].map(([at, tallies]) => toActivityPoint(at, tallies));
    this.templates = toTemplateRows([...this.talliesByTime.values()]);
    this.revision = collector.processesSeen;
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
  const contention = ({ timedOut, busy, lost, handedOver }: Figures): number => lost + timedOut + busy + handedOver;
  return rows.sort((one, other) => contention(other) - contention(one) || other.acquired - one.acquired);
}

export function sumByTemplate(points: readonly Point[]): ByTemplate {
  return sumTallies(points.flatMap(({ tallies }) => Object.entries(tallies)));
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
  addTo(sum.waits, tally.waits);
  addTo(sum.holds, tally.holds);
}

function toFigures({ waits, holds, ...counts }: Tally): Figures {
  const [wait, hold] = [toPercentiles(waits), toPercentiles(holds)];
  return { ...counts, ...(wait && { wait }), ...(hold && { hold }) };
}
