import { type EChartsOption, init, type LineSeriesOption } from 'echarts';
import { cumulative } from '../base/distribution.ts';
import { numberText } from '../base/latency-text.ts';
import type { ChartPlan, ComparisonPlan, ContenderPlan } from './core/comparison.ts';
import {
  metric,
  p50,
  pooledDistribution,
  roundValues,
  samplesOf,
  statisticOf,
  type TurnSample,
} from './core/sample.ts';
import { spreadOf } from './core/statistics.ts';

export interface ChartFile {
  readonly fileName: string;
  readonly title: string;
  readonly content: string;
}

const curvePointsMax = 200;
/** Okabe and Ito's palette, which people with any kind of colour vision can tell apart. */
const colours = ['#d55e00', '#0072b2', '#009e73', '#cc79a7', '#e69f00', '#56b4e9', '#000000'];
const axisName = { nameLocation: 'middle', nameGap: 30 } as const;

/** The charts of a comparison as SVG files; those for which nothing was measured are left out. */
export function renderCharts(
  plan: ComparisonPlan,
  samples: readonly TurnSample[],
): readonly ChartFile[] {
  return plan.charts.flatMap((chart) => {
    const option = optionOf(chart, plan, samples);
    if (option === null) return [];
    const { title } = chart;
    return [{ fileName: `${plan.name}-${chart.name}.svg`, title, content: svgOf(title, option) }];
  });
}

function optionOf(
  chart: ChartPlan,
  plan: ComparisonPlan,
  samples: readonly TurnSample[],
): EChartsOption | null {
  switch (chart.kind) {
    case 'throughput':
      return throughputChart(chart, plan, samples);
    case 'distribution':
      return distributionChart(chart, plan, samples);
    case 'timeline':
      return timelineChart(chart, plan, samples);
  }
}

/**
 * A dot is the median of the rounds, and the line through it reaches from the least to the most.
 */
function throughputChart(
  { measure }: Extract<ChartPlan, { kind: 'throughput' }>,
  plan: ComparisonPlan,
  samples: readonly TurnSample[],
): EChartsOption | null {
  const measured = samples.filter((sample) => sample.measure === measure);
  const xs = [...new Set(measured.map(({ x }) => x))].sort((left, right) => left - right);
  const series = plan.contenders.flatMap((contender, position): LineSeriesOption[] => {
    const points = xs.flatMap((x) => {
      const rounds = roundValues(
        samples,
        { contender: contender.name, measure, x },
        metric('throughput'),
      );
      const spread = spreadOf(rounds.map(({ value }) => value));
      return spread === null ? [] : [{ x: String(x), ...spread }];
    });
    if (points.length === 0) return [];
    const curve = curveOf(contender, position);
    const ranges = points.flatMap(({ x, min, max }) => [
      [x, min],
      [x, max],
      [x, null],
    ]);
    return [
      { ...curve, data: points.map(({ x, median }) => [x, median]), symbol: 'circle' },
      { ...curve, data: ranges, symbol: 'none', lineStyle: { width: 1 } },
    ];
  });
  if (series.length === 0) return null;
  return {
    xAxis: { ...axisName, type: 'category', name: plan.table.x, data: xs.map(String) },
    yAxis: { ...axisName, type: 'value', name: 'transactions per second', nameGap: 55 },
    series,
  };
}

function distributionChart(
  { curves }: Extract<ChartPlan, { kind: 'distribution' }>,
  plan: ComparisonPlan,
  samples: readonly TurnSample[],
): EChartsOption | null {
  const series = plan.contenders.flatMap((contender, position) =>
    curves.flatMap(({ measure, x }, at): LineSeriesOption[] => {
      const values = pooledDistribution(samples, { contender: contender.name, measure, x });
      // A logarithmic axis has no place for 0.
      const data = cumulative(values, curvePointsMax)
        .filter(({ value }) => value > 0)
        .map(({ value, share }) => [value, share * 100]);
      if (data.length === 0) return [];
      const name = curves.length === 1 ? contender.name : `${contender.name}: ${measure}`;
      return [{ ...curveOf(contender, position * curves.length + at), name, data, symbol: 'none' }];
    }),
  );
  if (series.length === 0) return null;
  const xName = `${plan.table.distribution}, ms`;
  return {
    xAxis: {
      ...axisName,
      type: 'log',
      name: xName,
      minorTick: { show: true, splitNumber: 9 },
      minorSplitLine: { show: true },
    },
    yAxis: { ...axisName, type: 'value', name: 'took at most this long, %', max: 100, nameGap: 55 },
    series,
  };
}

/** The legend has each contender's value of the distribution, such as its write gap. */
function timelineChart(
  { measure, panels, events }: Extract<ChartPlan, { kind: 'timeline' }>,
  plan: ComparisonPlan,
  samples: readonly TurnSample[],
): EChartsOption | null {
  const msOf = (sample: TurnSample): number => statisticOf(sample, p50) ?? 0;
  const curves = plan.contenders.flatMap((contender, position) => {
    const rounds = samplesOf(samples, { contender: contender.name, measure, x: 0 });
    const sample = rounds.toSorted((left, right) => msOf(left) - msOf(right))[rounds.length >> 1];
    if (sample?.timeline === undefined) return [];
    const name = `${contender.name}:\n${plan.table.distribution} of ${numberText(msOf(sample) / 1000)} s`;
    return [{ curve: { ...curveOf(contender, position), name }, timeline: sample.timeline }];
  });
  if (curves.length === 0) return null;
  const max = 10 * Math.ceil(Math.max(...curves.map(({ timeline }) => timeline.length)) / 10);
  const series = panels.flatMap((panel, at): LineSeriesOption[] => {
    const axes = { xAxisIndex: at, yAxisIndex: at };
    const markLine: LineSeriesOption['markLine'] = {
      symbol: 'none',
      lineStyle: { color: '#555555' },
      label: { show: at === 0, formatter: '{b}' },
      data: events.map(({ second, title }) => ({ xAxis: second, name: title })),
    };
    const lines = curves.map(({ curve, timeline }) => {
      const data = timeline.map(({ second, metrics }) => [second, metrics[panel.metric] ?? null]);
      return { ...curve, ...axes, data, symbol: 'none' };
    });
    return [...lines, { type: 'line', ...axes, data: [], markLine }];
  });
  const pitch = 310 / panels.length;
  return {
    grid: panels.map((_, at) => ({
      left: 80,
      right: 230,
      top: 65 + at * pitch,
      height: pitch - 30,
    })),
    xAxis: panels.map((_, at) => {
      const name = at === panels.length - 1 ? 'seconds' : '';
      return { ...axisName, type: 'value', gridIndex: at, max, name };
    }),
    yAxis: panels.map(({ title }, at) => {
      return {
        ...axisName,
        type: 'value',
        gridIndex: at,
        name: title,
        nameGap: 50,
        splitNumber: 3,
      };
    }),
    series,
  };
}

function curveOf({ name, isOurs }: ContenderPlan, colour: number): LineSeriesOption {
  return {
    type: 'line',
    name,
    color: colours[colour % colours.length] ?? '',
    symbolSize: 7,
    lineStyle: { width: isOurs ? 3 : 1.5 },
  };
}

function svgOf(title: string, option: EChartsOption): string {
  const chart = init(null, null, { renderer: 'svg', ssr: true, width: 780, height: 400 });
  try {
    chart.setOption({
      grid: { left: 80, right: 230, top: 50, bottom: 55 },
      ...option,
      animation: false,
      backgroundColor: '#ffffff',
      title: { text: title, left: 70, top: 10, textStyle: { fontSize: 15 } },
      legend: { orient: 'vertical', left: 565, top: 50 },
    });
    return `${chart.renderToSVGString()}\n`;
  } finally {
    chart.dispose();
  }
}
