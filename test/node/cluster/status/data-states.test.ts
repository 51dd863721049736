import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import {
  type DataState,
  dataRules,
} from '../../../../mysql-bridge/consistency/repair/core/data-states.ts';
import type {
  RepairCause,
  RepairState,
} from '../../../../mysql-bridge/consistency/repair/core/repair-types.ts';
import { rulings } from '../../../../mysql-bridge/consistency/repair/core/verdict.ts';
import {
  couldLead,
  isFitForCopies,
  isFitForLongReads,
  isFitForReads,
  serverHealthOf,
} from '../../../../node/cluster/status/server-health.ts';
import { clusterWith } from '../../../support/cluster-status.ts';
import { withData } from '../../../support/data-states.ts';
import { statusIn } from '../elected-node.ts';

const page = readFileSync(
  new URL('../../../../docs/concepts/data-states.md', import.meta.url),
  'utf8',
);

test('the table of the manual is the table of the code', () => {
  const rows = page.split('\n').map((line) =>
    line
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
  const states = rows.filter((cells) => cells.length === 6).slice(2);

  expect(states.map(([state, _cause, _end, ...permissions]) => [state, ...permissions])).toEqual(
    Object.entries(dataRules).map(([state, rules]) => [
      `\`${state}\``,
      ...Object.values(rules).map((permission) => permission.replace('-', ' ')),
    ]),
  );
});

test('the manual explains each word that the status has for a repair', () => {
  const causes: Record<RepairCause['kind'], 1> = {
    condemned: 1,
    overruled: 1,
    stuck: 1,
    outvoted: 1,
    damaged: 1,
  };
  const steps: Record<RepairState['kind'], 1> = {
    idle: 1,
    'given-up': 1,
    fetching: 1,
    waiting: 1,
    rebuilding: 1,
    replaying: 1,
  };
  const words = [...Object.keys({ ...causes, ...steps }), ...rulings];

  expect(words.filter((word) => !page.includes(`| \`${word}\` |`))).toEqual([]);
});

test.each<[DataState, readonly string[]]>([
  ['trusted', ['lead', 'reads', 'clones', 'backups']],
  ['suspect', ['lead', 'reads', 'clones']],
  ['in-doubt', ['lead', 'reads', 'clones']],
  ['differs', ['lead']],
  ['damaged', ['lead']],
  ['stopped', []],
  ['discarded', []],
])('a replica in the state "%s" is a candidate for %j', (state, jobs) => {
  const health = { ...serverHealthOf(statusIn(clusterWith({}, withData[state]), 'n2')), lagMs: 0 };
  const fitness = {
    lead: couldLead(health),
    reads: isFitForReads(health, 1),
    clones: isFitForCopies(health),
    backups: isFitForLongReads(health),
  };

  expect(health.data).toBe(state);
  expect(Object.entries(fitness).flatMap(([job, isFit]) => (isFit ? job : []))).toEqual(jobs);
});
