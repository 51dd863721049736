import { type ComponentChildren, h } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import UPlot from 'uplot';
import { clockText, figureText } from './format.ts';
import type { ChartMark } from './marks.ts';

// Draws lines over time with uPlot. Colours come from the style sheet, so they follow its theme.

export interface PlotLine {
  readonly name: string;
  readonly values: readonly (number | null)[];
}

export interface PlotOptions {
  readonly timesMs: readonly number[];
  readonly lines: readonly PlotLine[];
  readonly fromMs: number;
  readonly toMs: number;
  /** The top of the scale is at least this, so that noise near zero does not fill the chart. */
  readonly topMin: number;
  readonly marks: readonly ChartMark[];
  /** Called with the time under the pointer, and with null when the pointer leaves. */
  readonly onPoint: (atMs: number | null) => void;
}

export const lineColours = 7;
const height = 150;

export function Plot(options: PlotOptions): ComponentChildren {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot>(null);
  const latest = useRef(options);
  latest.current = options;
  const { timesMs, lines, fromMs, toMs, marks } = options;

  useEffect(() => {
    const element = box.current;
    if (element === null) return undefined;
    const created = new UPlot(
      settings(() => latest.current),
      dataOf(latest.current),
      element,
    );
    const resizer = new ResizeObserver(() =>
      created.setSize({ width: element.clientWidth, height }),
    );
    resizer.observe(element);
    plot.current = created;
    return () => {
      resizer.disconnect();
      created.destroy();
    };
  }, [lines.length]);

  useEffect(() => {
    plot.current?.setData(dataOf(latest.current));
  }, [fromMs, toMs, timesMs.at(-1), marks.length]);

  return h('div', { ref: box, class: 'plot', 'aria-hidden': true });
}

function dataOf({ timesMs, lines }: PlotOptions): UPlot.AlignedData {
  return [[...timesMs], ...lines.map(({ values }) => [...values])];
}

function colour(name: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`);
}

function settings(current: () => PlotOptions): UPlot.Options {
  const axis: UPlot.Axis = {
    stroke: () => colour('faint'),
    font: `11px ${getComputedStyle(document.body).fontFamily}`,
    ticks: { show: false },
    grid: { stroke: () => colour('rule'), width: 1 },
  };
  const { lines } = current();
  const series = lines.map((_, index): UPlot.Series => {
    const stroke = (): string => colour(`line-${index % lineColours}`);
    const fill = lines.length === 1 ? { fill: () => `${stroke()}1f` } : {};
    return { stroke, width: 1.75, points: { show: false }, ...fill };
  });
  return {
    width: 300,
    height,
    ms: 1,
    padding: [10, 6, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, points: { show: false }, sync: { key: 'time' } },
    scales: {
      x: { range: () => [current().fromMs, current().toMs] },
      y: { range: (_plot, _min, max) => [0, Math.max(current().topMin, 1.15 * (max ?? 0))] },
    },
    axes: [
      {
        ...axis,
        size: 24,
        space: 90,
        incrs: [0.25, 0.5, 1, 2, 5, 10, 15, 30].map((minutes) => minutes * 60_000),
        grid: { show: false },
        values: (_plot, times) => {
          const length = times.every((ms) => ms % 60_000 === 0) ? 5 : 8;
          return times.map((ms) => clockText(ms).slice(0, length));
        },
      },
      { ...axis, size: 42, space: 26, values: (_plot, values) => values.map(figureText) },
    ],
    series: [{}, ...series],
    hooks: {
      drawAxes: [(plot) => drawMarks(plot, current().marks)],
      setCursor: [
        (plot) => {
          const left = plot.cursor.left ?? -1;
          current().onPoint(left < 0 ? null : plot.posToVal(left, 'x'));
        },
      ],
    },
  };
}

function drawMarks(plot: UPlot, marks: PlotOptions['marks']): void {
  const { ctx, bbox } = plot;
  const pixel = devicePixelRatio;
  ctx.save();
  for (const { atMs, level, hasLine } of marks) {
    const x = Math.round(plot.valToPos(atMs, 'x', true));
    ctx.fillStyle = colour(level === 'info' ? 'faint' : `${level}-mark`);
    ctx.globalAlpha = 0.3;
    if (hasLine) ctx.fillRect(x - pixel / 2, bbox.top, pixel, bbox.height);
    ctx.globalAlpha = 1;
    ctx.beginPath();
    ctx.arc(x, bbox.top - 3 * pixel, 3 * pixel, 0, 2 * Math.PI);
    ctx.fill();
  }
  ctx.restore();
}
