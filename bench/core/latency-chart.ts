import { latencyBars, sessionsText } from '../../base/latency-text.ts';
import { pooledDistribution, type TurnSample } from './sample.ts';

/** The latencies of one measure as bars for a terminal: a block for each number of sessions. */
export function latencyChart(samples: readonly TurnSample[], measure: string): readonly string[] {
  const measured = samples.filter((sample) => sample.measure === measure);
  const contenders = [...new Set(measured.map(({ contender }) => contender))];
  const xs = [...new Set(measured.map(({ x }) => x))].sort((left, right) => left - right);
  return xs.flatMap((x) => {
    const rows = contenders.map((contender) => ({
      name: contender,
      latenciesMs: pooledDistribution(measured, { contender, measure, x }),
    }));
    return [sessionsText(x), ...latencyBars(rows)];
  });
}
