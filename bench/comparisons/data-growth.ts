import { type DataSize, dataSizes } from '../core/data-growth-plan.ts';
import { metric } from '../core/sample.ts';
import { dataGrowthTurn } from '../data-growth/data-growth-turn.ts';
import type { Comparison, Contender } from './comparison.ts';

/** The time of a turn: for its five actions, and for loading and copying the data. */
const seconds = { actions: 80, eachMebibyte: 0.15, eachTable: 0.03 } as const;

/** What routine actions cost as the database grows. */
export function dataGrowthComparison(): Comparison {
  const [first, ...others] = dataSizes;
  return {
    name: 'data-growth',
    title: 'routine actions with more data and with more tables; all on one machine',
    tools: [],
    // Bytes hardly vary from one round to the next.
    rounds: 1,
    contenders: [contenderOf(first), ...others.map(contenderOf)],
    bars: [],
    charts: [],
    table: { x: '', distribution: 'pause of writes', ratioOf: metric('writtenMiB') },
  };
}

function contenderOf(size: DataSize): Contender {
  const { name, title, mebibytes, tables } = size;
  return {
    name,
    title,
    isOurs: true,
    turnSeconds: seconds.actions + seconds.eachMebibyte * mebibytes + seconds.eachTable * tables,
    run: (turn) => dataGrowthTurn(turn, size),
  };
}
