import { expect, test } from 'vitest';
import { upgradePlan } from '../../../../cli/upgrade/upgrade-plan.ts';
import type { ClusterStatus } from '../../../../node/cluster/status/node-status.ts';
import { chooseSuccessor } from '../../../../node/cluster/status/successor.ts';
import { nodeStatus } from '../../../support/node-status.ts';

/** n1 is the primary, and is asked. */
function clusterOf(...versions: readonly string[]): ClusterStatus {
  const nodes = versions.map((version, at) => {
    const id = `n${at + 1}`;
    const mysql = { version, role: at === 0 ? 'primary' : 'replica' };
    return { kind: 'reached', id, status: nodeStatus({ node: id, mysql }) } as const;
  });
  return { askedNode: 'n1', nodes };
}

test('leadership goes to no newer series while an older one can lead', () => {
  const choose = (target: string | null, ...versions: string[]) =>
    chooseSuccessor(clusterOf(...versions).nodes, { self: 'n1', target, takeOverMsMax: 1 });

  expect(choose(null, '9.7.4', '10.0.0', '9.7.4')).toEqual({ kind: 'ready', target: 'n3' });
  expect(choose('n2', '8.4.2', '9.7.4', '9.7.4')).toMatchObject({
    reason: expect.stringContaining('MySQL 8.4.2 of n1 cannot replicate'),
  });
  expect(choose('n2', '8.4.2', '8.4.10', '8.4.2')).toEqual({ kind: 'ready', target: 'n2' });
});

test.each([
  [['8.4.2', '8.4.2', '8.4.2'], 1, /8.4.2. If .* is complete.* Begin with n2:.* when n1 stops/],
  [['8.4.2', '9.7.4', '8.4.2'], 1, /n2 9.7.4 replica done Next is n3:/],
  [['8.4.2', '9.7.4', '8.4.2'], 0, /Do not upgrade now/],
  [['9.7.4', '9.7.4', '8.4.2'], 1, /n1 is the primary with MySQL 9.7.4: to roll back/],
])('the plan for %j, of which %i may fail', (versions, failuresSurvived, said) => {
  const plan = upgradePlan(clusterOf(...versions), { primary: 'n1', failuresSurvived });

  expect(plan.replaceAll(/\s+/g, ' ')).toMatch(said);
});

test('the plan calls no upgrade complete while a node does not answer', () => {
  const { askedNode, nodes } = clusterOf('9.7.4', '9.7.4');
  const silent = { kind: 'unreachable', id: 'n3', address: '', reason: 'no answer' } as const;
  const summary = { primary: 'n1', failuresSurvived: 0 };

  const plan = upgradePlan({ askedNode, nodes: [...nodes, silent] }, summary);

  expect(plan).toContain('Every node that answers');
  expect(plan).not.toContain('complete');
});
