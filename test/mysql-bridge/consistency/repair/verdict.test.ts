import { expect, test } from 'vitest';
import {
  type DifferenceEvidence,
  type Ruling,
  ruleOn,
} from '../../../../mysql-bridge/consistency/repair/core/verdict.ts';

const bothReplicasDiffer: DifferenceEvidence = {
  primary: 'n1',
  odd: ['n2', 'n3'],
  comparedCount: 3,
  serverCount: 3,
  isFromStatement: false,
  retriedBy: [],
  earlier: undefined,
};

test.for<[string, Ruling, Partial<DifferenceEvidence>]>([
  ['two replicas against the primary', 'contested', {}],
  ['the same after a statement', 'explained', { isFromStatement: true }],
  ['one replica against the others', 'outvoted', { odd: ['n2'] }],
  ['one against one', 'tied', { odd: ['n2'], comparedCount: 2 }],
  ['replicas that retried', 'explained', { retriedBy: ['n2', 'n3'] }],
  ['replicas of which one did not retry', 'contested', { retriedBy: ['n2'] }],
  ['the only server that ran the original', 'contested', { odd: ['n2'], retriedBy: ['n1', 'n3'] }],
  ['a majority that formed later', 'contested', { odd: ['n2'], earlier: 'contested' }],
  ['a tie that a third server breaks', 'outvoted', { odd: ['n2'], earlier: 'tied' }],
  ['a statement after the difference', 'contested', { isFromStatement: true, earlier: 'tied' }],
  ['an explanation that still holds', 'explained', { isFromStatement: true, earlier: 'explained' }],
  ['an explanation that no longer holds', 'contested', { earlier: 'explained' }],
  ['the same with a majority', 'outvoted', { odd: ['n2'], earlier: 'explained' }],
])('%s: %s', ([, ruling, evidence]) => {
  expect(ruleOn({ ...bothReplicasDiffer, ...evidence })).toBe(ruling);
});
