import uPlot from 'uplot';
import type { ActivityPoint, Figures } from '../../src/dashboard/frames.js';
import { time } from '../texts/format.js';
import { text } from '../texts/index.js';

export interface Line {
  readonly label: string;
  /** Undefined where there is nothing to measure, which leaves a gap. */
  readonly value: (figures: Figures | undefined, seconds: number) => number | undefined;
}

export interface Chart {
  readonly lines: readonly Line[];
  readonly format: (value: number) => string;
  /** The distances that the labels of the y-axis may have. */
  readonly steps: number[];
  /** The lowest value for the top of the y-axis. */
  readonly minTop: number;
}

export interface PlotData {
  readonly points: readonly ActivityPoint[];
  /** How long a point lasts, and how many there are at most. */
  readonly every: number;
  readonly keep: number;
  /** The template whose figures to draw; all if it's empty. */
  readonly template: string;
}

const HEIGHT = 170;

/** How many colours the lines take turns with, and their dash patterns, which distinguish them for colour-blind users. */
const COLORS = 5;
const DASHES = [[], [6, 4], [2, 3], [10, 3, 2, 3]];

/** The font of the axes. */
const FONT = '12px system-ui, sans-serif';

/** The y-axis is at least this wide, so that most plots line up. Its labels leave the margin free. */
const Y_AXIS = { minWidth: 62, margin: 10 };

/** Plots figures over time. It's a custom element, so that the canvas is created and destroyed with its DOM node. */
export class PlotElement extends HTMLElement {
  chart!: Chart;
  #data: PlotData | undefined;
  #plot: uPlot | undefined;
  readonly #resized = new ResizeObserver(() => this.#plot?.setSize({ width: this.clientWidth, height: HEIGHT }));
  readonly #dark = matchMedia('(prefers-color-scheme: dark)');

  set data(data: PlotData) {
    this.#data = data;
    if (this.#plot) this.#show(this.#plot, data);
  }

  connectedCallback(): void {
    this.#draw();
    this.#resized.observe(this);
    this.#dark.addEventListener('change', this.#draw);
  }

  disconnectedCallback(): void {
    this.#resized.disconnect();
    this.#dark.removeEventListener('change', this.#draw);
    this.#plot?.destroy();
    this.#plot = undefined;
  }

  readonly #draw = (): void => {
    this.#plot?.destroy();
    if (!this.isConnected || !this.#data) return;
    const color = (name: string) => resolve(this, name);
    const axis = {
      font: FONT,
      stroke: color('muted'),
      grid: { stroke: color('line'), width: 1 },
      ticks: { show: false },
    };
    const { lines, format, steps, minTop } = this.chart;
    this.#plot = new uPlot(
      {
        width: this.clientWidth,
        height: HEIGHT,
        ms: 1,
        // The right side has room for half of a label of the time axis.
        padding: [10, 30, 0, 0],
        cursor: { y: false, drag: { x: false, y: false } },
        scales: { x: { time: true }, y: { range: (_, __, most) => [0, Math.max(most * 1.1, minTop)] } },
        axes: [
          { ...axis, size: 30, space: 70, values: (_, ticks) => ticks.map(time) },
          { ...axis, size: widthOfLabels, incrs: steps, values: (_, ticks) => ticks.map(format) },
        ],
        series: [
          { label: text.time, value: (_, at) => (at === null ? '' : time(at)) },
          ...lines.map(({ label }, index) => ({
            label,
            stroke: color(`line-${(index % COLORS) + 1}`),
            width: 1.75,
            dash: DASHES[index % DASHES.length],
            points: { size: 5, fill: color(`line-${(index % COLORS) + 1}`), filter: loneSamples },
            value: (_: uPlot, value: number | null) => (value === null ? '–' : format(value)),
          })),
        ],
        hooks: { setCursor: [showLatest] },
      },
      undefined,
      this,
    );
    this.#show(this.#plot, this.#data);
  };

  #show(plot: uPlot, { points, every, keep, template }: PlotData): void {
    const figures = points.map(({ total, templates }) => (template === '' ? total : templates[template]));
    const series = this.chart.lines.map(({ value }) => figures.map((each) => value(each, every / 1_000) ?? null));
    const last = points.at(-1)?.at ?? Date.now();
    plot.batch(() => {
      plot.setData([points.map(({ at }) => at), ...series], false);
      plot.setScale('x', { min: last - every * (keep - 1), max: last });
    });
    showLatest(plot);
  }
}

/** The length of a label depends on its value and its language. There are none before the first layout. */
function widthOfLabels({ ctx }: uPlot, labels: readonly string[] | null): number {
  ctx.save();
  ctx.font = FONT;
  const widths = (labels ?? []).map((label) => Math.ceil(ctx.measureText(label).width) + Y_AXIS.margin);
  ctx.restore();
  return Math.max(Y_AXIS.minWidth, ...widths);
}

/** A line needs two samples, so one without a neighbour is drawn as a dot. */
function loneSamples(plot: uPlot, series: number): number[] {
  const hasValue = Array.from(plot.data[series] ?? [], (value) => value !== null);
  return hasValue.flatMap((has, index) => (has && !hasValue[index - 1] && !hasValue[index + 1] ? [index] : []));
}

/** The legend shows the latest values, unless the pointer is over the plot. */
function showLatest(plot: uPlot): void {
  if ((plot.cursor.left ?? -1) < 0) plot.setLegend({ idx: plot.data[0].length - 1 }, false);
}

/** Resolves a theme colour to a value that a canvas accepts. */
function resolve(element: HTMLElement, name: string): string {
  element.style.color = `var(--${name})`;
  const { color } = getComputedStyle(element);
  element.style.color = '';
  return color;
}
