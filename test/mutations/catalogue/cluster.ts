import type { Mutation } from '../mutation.ts';

/** Mutations of the control plane's reports to an operator. */
export const clusterMutations: readonly Mutation[] = [
  {
    id: 'silent-leader-has-refused',
    rule: 'N11',
    breaks: 'A switchover whose leader did not answer is reported as refused, not as unknown.',
    edits: [
      {
        file: 'node/cluster/operations.ts',
        find: "reply.kind === 'rejected' ? 'refused' : 'unknown'",
        replace: "'refused'",
      },
    ],
    scenario: 'cluster',
    emphasis: {
      nodeCount: 3,
      faults: { kinds: ['switchover', 'crash-mid-step'], everyMs: 1500 },
    },
  },
  {
    id: 'elected-is-serving',
    rule: 'N11',
    breaks: 'A switchover is reported as complete before the new primary accepts writes.',
    edits: [
      {
        file: 'node/cluster/transfer.ts',
        find: 'later.find(({ proxy }) => proxy.isGateOpen)',
        replace: 'later[0]',
      },
    ],
    scenario: 'cluster',
    // A healthy server takes over before the first poll of its status.
    emphasis: {
      nodeCount: 3,
      faults: { kinds: ['switchover', 'slow-disk', 'pause-mysqld'], everyMs: 1000 },
    },
  },
];
