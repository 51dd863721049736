import type { Mutation } from '../mutation.ts';

/** When flow control slows commits, and when it must not. */
export const flowMutations: readonly Mutation[] = [
  {
    id: 'commits-never-wait',
    rule: 'C13',
    breaks: 'The intake proposes a transaction although flow control holds it back.',
    edits: [
      {
        file: 'mysql-bridge/replication/intake/proposal-outbox.ts',
        find: 'if (each.mayGo?.() === false) break;',
        replace: '',
      },
    ],
    scenario: 'flow',
    emphasis: {
      knobs: { thinkMs: 150, applierWorkers: 1 },
      faults: { kinds: ['slow-appliers'], everyMs: 20_000 },
    },
  },
  {
    id: 'commits-wait-for-the-worst',
    rule: 'C14',
    breaks: 'Flow control follows the replica that is furthest behind.',
    edits: [
      {
        file: 'mysql-bridge/replication/flow/core/flow-policy.ts',
        find: 'right.appliedIndex - left.appliedIndex',
        replace: 'left.appliedIndex - right.appliedIndex',
      },
    ],
    scenario: 'flow',
  },
  {
    id: 'commits-wait-for-an-alter',
    rule: 'C14',
    breaks: 'Flow control takes a replica inside a long statement for a slow one.',
    edits: [
      {
        file: 'mysql-bridge/replication/flow/core/applier-pace.ts',
        find: 'if (isLong(next, slowness)) {',
        replace: 'if (false) {',
      },
    ],
    scenario: 'flow',
    emphasis: { faults: { kinds: ['slow-appliers', 'long-alter'], everyMs: 8000 } },
  },
];
