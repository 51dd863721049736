import { numberText } from '../../base/latency-text.ts';
import { dataActions, dataSizes } from './data-growth-plan.ts';
import type { Table } from './report.ts';
import type { Metric, TurnSample } from './sample.ts';

// The tables of bench/results/README.md on the cost of routine actions.

const terabyteMiB = 1e12 / 1024 ** 2;

export function actionCosts(samples: readonly TurnSample[]): Table {
  const rows = Object.values(dataActions).flatMap((action) =>
    dataSizes.flatMap(({ name, title }) => {
      const sample = sampleOf(samples, name, action);
      if (sample === undefined) return [];
      const { writtenMiB, diskRiseMiB, memoryMiB, seconds } = sample.metrics;
      const sizes = [writtenMiB, diskRiseMiB, memoryMiB].map((value) => `${wholeText(value)} MiB`);
      const pauseMs = sample.distribution.at(-1)?.[0];
      return [[action, title, ...sizes, `${wholeText(pauseMs)} ms`, `${wholeText(seconds)} s`]];
    }),
  );
  const costs = ['written', 'extra disk space', 'memory', 'longest pause of writes', 'duration'];
  return { headers: ['action', 'data', ...costs], rows };
}

/** Continues the straight line through the two data sizes, for the actions that copy the data. */
export function terabyteCosts(samples: readonly TurnSample[]): Table {
  const [small, large] = dataSizes;
  const rows = [dataActions.newNode, dataActions.backup].flatMap((action) => {
    const [from, to] = [small, large].map(({ name }) => sampleOf(samples, name, action)?.metrics);
    if (from === undefined || to === undefined) return [];
    const factor = terabyteMiB / (large.mebibytes - small.mebibytes);
    const grown = (name: Metric): number => ((to[name] ?? 0) - (from[name] ?? 0)) * factor;
    const terabytes = (name: Metric): string => `${(grown(name) / terabyteMiB).toFixed(1)} TB`;
    const hours = `${numberText(grown('seconds') / 3600)} hours`;
    return [[action, terabytes('writtenMiB'), terabytes('diskRiseMiB'), hours]];
  });
  return { headers: ['action at 1 TB', 'written', 'extra disk space', 'duration'], rows };
}

function sampleOf(
  samples: readonly TurnSample[],
  size: string,
  action: string,
): TurnSample | undefined {
  return samples.find(({ contender, measure }) => contender === size && measure === action);
}

function wholeText(value: number | undefined): string {
  return value === undefined ? '-' : value.toFixed(0);
}
