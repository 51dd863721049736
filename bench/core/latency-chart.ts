import { nearestRank } from '../../base/nearest-rank.ts';
import { numberText, sessionsText } from './report.ts';
import { pooledDistribution, type TurnSample } from './sample.ts';

const barLengthMax = 40;
const quantiles = [
  { name: 'median', share: 0.5, mark: '█' },
  { name: '99th percentile', share: 0.99, mark: '░' },
] as const;

/** The latencies of one measure as bars for a terminal: a block for each number of sessions. */
export function latencyChart(samples: readonly TurnSample[], measure: string): readonly string[] {
  const measured = samples.filter((sample) => sample.measure === measure);
  const contenders = [...new Set(measured.map(({ contender }) => contender))];
  const xs = [...new Set(measured.map(({ x }) => x))].sort((left, right) => left - right);
  const nameWidth = Math.max(0, ...contenders.map((name) => name.length));
  return xs.flatMap((x) => {
    const bars = contenders.flatMap((contender) =>
      quantiles.flatMap(({ name, share, mark }, place) => {
        const ms = nearestRank(pooledDistribution(measured, { contender, measure, x }), share);
        const label = `${(place === 0 ? contender : '').padEnd(nameWidth)}  ${name.padEnd(15)}`;
        return ms === null ? [] : [{ label, ms, mark }];
      }),
    );
    const longestMs = Math.max(...bars.map(({ ms }) => ms));
    const lines = bars.map(({ label, ms, mark }) => {
      const bar = mark.repeat(Math.ceil((ms / longestMs) * barLengthMax));
      return `  ${label} ${numberText(ms).padStart(5)} ms  ${bar}`;
    });
    return [sessionsText(x), ...lines];
  });
}
