import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ClusterView } from '../../../../node/cluster/status/cluster-view.ts';
import { planZoneTransfer, type ZonePlan } from '../../../../node/cluster/zones/zone-plan.ts';
import { type MemberKind, voterMember } from '../../../../raft/core/membership.ts';
import { nodeId } from '../../../../raft/core/types.ts';
import { clusterWith, type NodeChange } from '../../../support/cluster-status.ts';
import { nodeStatus } from '../../../support/node-status.ts';

type Changes = Readonly<Record<string, NodeChange | string>>;

const kinds: Readonly<Record<string, MemberKind>> = { '-': 'learner', '!': 'witness' };
const twoSites = 'e e e w- w- w-';

/** Plans a move to zone w. Each word is a node's zone; - marks a read replica, and ! a witness. */
function planFor(layout: string, changes: Changes = {}, primary = 'n1'): ZonePlan {
  const members = layout.split(' ').map(([zone = '', sign = ''], at) => ({
    ...voterMember(nodeId(`n${at + 1}`)),
    kind: kinds[sign] ?? 'voter',
    zone,
  }));
  const zones = members
    .filter(({ zone }) => zone !== '?')
    .map(({ id, zone }) => ({ zone, nodes: [id], lagSeconds: 0 }));
  const cutFrom = Object.keys(changes).filter((id) => typeof changes[id] === 'string');
  const membership = { incoming: members, outgoing: [] };
  const nodes = members.map(({ id, zone }): NodeChange | string => {
    const change = changes[id] ?? {};
    if (typeof change === 'string') return change;
    const raft = { membership, role: id === primary ? 'leader' : 'follower' } as const;
    const proxy = { ...nodeStatus({}).proxy, isGateOpen: id === primary };
    return { zone, zones, cutFrom, raft, proxy, ...change };
  });
  return planZoneTransfer(new ClusterView(clusterWith(...nodes)), 'w');
}

function textOf(plan: ZonePlan): string {
  if (plan.kind !== 'steps') return `${plan.kind}: ${plan.reason}`;
  const signs = { promote: '+', demote: '-', switchover: '>' };
  return plan.steps.map(({ kind, node }) => signs[kind] + node).join(' ');
}

test.each<[string, string, Changes, string]>([
  ['the primary loses its vote last', twoSites, {}, '+n4 +n5 +n6 -n2 -n3 >n4 -n1'],
  ['a dead voter loses its vote first', twoSites, { n3: 'down' }, '-n3 +n4 +n5 +n6 -n2 >n4 -n1'],
  ['the highest priority leads', twoSites, { n6: { priority: 5 } }, '+n6 +n4 +n5 -n2 -n3 >n6 -n1'],
  ['three healthy nodes of four get votes', 'e w- w- w- w-', { n2: 'down' }, '+n3 +n4 +n5 >n3 -n1'],
  ['a witness counts as a vote', 'e e e! w- w- w-', {}, '+n4 +n5 -n2 >n4 -n1'],
  ['votes in three zones stay', 'e e w w x!', { n3: 'down' }, '>n4'],
  [
    'declared members in three zones switch over',
    'e w x',
    { n1: { declared: { members: [] } } },
    '>n2',
  ],
  ['a transfer to the other zone is undone', 'w w w e e- e-', {}, '-n4'],
  ['a complete transfer needs no healthy nodes', 'w w w e-', { n2: 'down', n4: 'down' }, ''],
])('%s', (_title, layout, changes, steps) => {
  expect(textOf(planFor(layout, changes))).toBe(steps);
});

test.each<[string, string, Changes]>([
  ['wait: n5 is not ready: it does not answer', twoSites, { n5: 'down' }],
  ['wait: n5 is not ready: it is drained', twoSites, { n5: { drain: 'drained' } }],
  ['wait: n5 is not ready: it is 900 s behind', twoSites, { n5: { mysql: { lagSeconds: 900 } } }],
  ['wait: n2 does not answer, and its zone is unknown', 'e ? e w-', { n2: 'down' }],
  ['refused: no node with MySQL is in zone w; the zones are e, w', 'e e w!', {}],
  ['refused: zone w has no voter', 'e x y w-', {}],
  ['refused: the members are declared', 'e e w', { n1: { declared: { members: [] } } }],
  ['refused: the nodes of zone w have priority 0', 'e w-', { n2: { priority: 0 } }],
  ['finish the upgrade of MySQL first', twoSites, { n6: { mysql: { version: '99.1.0' } } }],
])('no step is planned: %s', (text, layout, changes) => {
  expect(textOf(planFor(layout, changes))).toContain(text);
});

test.each<[string, string, Changes]>([
  ['only n4 will vote, so no voter may fail', 'e e e w-', {}],
  ['the loss of zone w will stop writes', 'e x w w- w-', {}],
  ['the witness n3 is outside zone w, and keeps its vote', 'e e e! w- w-', {}],
  [
    'n1 has a higher priority, so the primary will leave zone w again',
    'e w x',
    { n1: { priority: 2 } },
  ],
])('the plan warns that %s', (warning, layout, changes) => {
  expect(planFor(layout, changes)).toMatchObject({ warnings: [warning] });
});

test('after an interruption at any step, the new plan is the rest of the old one', async () => {
  const word = fc.constantFrom('e', 'e-', 'e!', 'w', 'w-', 'w-', 'w!', 'x', 'x-', 'x!');
  await fc.assert(
    fc.property(fc.array(word, { maxLength: 8 }), (others) => {
      const words = ['e', 'w-', ...others];
      const plan = planFor(words.join(' '));
      fc.pre(plan.kind === 'steps');
      let primary = 'n1';
      for (const [done, { kind, node }] of plan.steps.entries()) {
        const at = Number(node.slice(1)) - 1;
        if (kind === 'switchover') primary = node;
        else words[at] = `${words[at]?.[0]}${kind === 'demote' ? '-' : ''}`;
        const rest = plan.steps.slice(done + 1);
        expect(planFor(words.join(' '), {}, primary)).toMatchObject({ steps: rest });
      }
    }),
  );
});
