import type { Emphasis, Mutation } from '../mutation.ts';

const plan = 'node/cluster/declared/member-plan.ts';
const only = (kind: string, nodeCount: number): Emphasis => ({
  nodeCount,
  faults: { kinds: [kind], everyMs: 8000 },
});

/** Members that follow a declared list. */
export const declaredMutations: readonly Mutation[] = [
  {
    id: 'bootstrap-without-permit',
    rule: 'C16',
    breaks: 'Declared members whose volumes are all empty create a cluster by themselves.',
    edits: [
      { file: 'raft/core/bootstrap.ts', find: '!state.hasBootstrapPermit', replace: 'false' },
    ],
    scenario: 'declared',
  },
  {
    id: 'leader-follows-own-list',
    rule: 'C15',
    breaks: 'The leader follows its own node.yaml, whatever the other voters declare.',
    edits: [
      {
        file: plan,
        find: 'const list = majorityList(view);',
        replace: 'const list = leader.declared.members;',
      },
    ],
    scenario: 'declared',
    emphasis: only('wrong-declaration', 3),
  },
  {
    id: 'stop-keeps-vote',
    rule: 'C15',
    breaks: 'A stopping node exits before its vote is suspended.',
    edits: [
      {
        file: 'node/node.ts',
        find: 'declared.members.awaitSuspension()',
        replace: 'Promise.resolve()',
      },
    ],
    scenario: 'declared',
    emphasis: only('scale', 5),
  },
  {
    id: 'suspension-below-three',
    rule: 'C15',
    breaks: 'Stopping nodes give up their votes until fewer than three voters are left.',
    edits: [
      { file: plan, find: 'voters.length - votersMin', replace: 'voters.length' },
      // The rule that keeps the number of voters odd also prevents two voters.
      { file: plan, find: '(voters.length - spare.length) % 2 === 0', replace: 'false' },
    ],
    scenario: 'declared',
    emphasis: only('scale', 5),
  },
  {
    id: 'vote-never-resumed',
    rule: 'C10',
    breaks: 'A node that returns after a graceful stop remains a learner.',
    edits: [{ file: plan, find: 'returned.length > 0', replace: 'false' }],
    scenario: 'declared',
    emphasis: only('stop-node', 5),
  },
  {
    id: 'discard-without-majority',
    rule: 'G12',
    breaks:
      'A node with a damaged log discards its data as soon as some node claims to be the primary.',
    edits: [
      {
        file: 'node/cluster/declared/discard.ts',
        find: 'view.quorum(hasCopy).spare >= 0',
        replace: 'true',
      },
    ],
    scenario: 'declared',
    emphasis: only('other-logs-unreadable', 3),
  },
];
