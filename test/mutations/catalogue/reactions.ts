import type { Mutation } from '../mutation.ts';

const policy = 'mysql-bridge/replication/role/core/reaction-policy.ts';

/** When a node gives up its server, and when it must not. */
export const reactionMutations: readonly Mutation[] = [
  {
    id: 'restart-at-first-silence',
    rule: 'C20',
    breaks: 'A server that hangs is killed at once, although no other node is better off.',
    edits: [{ file: policy, find: 'faultMs >= restartAfterMs[kind]', replace: 'true' }],
    scenario: 'reactions',
  },
  {
    id: 'failover-to-first-awake',
    rule: 'C20',
    breaks: 'A node counts as better off as soon as a shared fault has ended for it.',
    edits: [{ file: policy, find: 'better.forMs >= betterMsMin', replace: 'true' }],
    scenario: 'reactions',
  },
  {
    id: 'failover-to-unwell-node',
    rule: 'C20',
    breaks: 'A node counts as better off until its own probe has timed out.',
    edits: [{ file: 'node/cluster/status/server-health.ts', find: '&& !isUnwell', replace: '' }],
    scenario: 'reactions',
  },
  {
    id: 'stuck-commits-overlooked',
    rule: 'C21',
    breaks: 'A primary whose commits make no progress is taken to be busy.',
    edits: [
      {
        file: 'mysql-bridge/replication/role/core/commit-progress.ts',
        find: 'sample.threads.some(isWorking)',
        replace: 'true',
      },
    ],
    scenario: 'reactions',
  },
  {
    id: 'hung-disk-only-reported',
    rule: 'C21',
    breaks: 'A primary whose disk hangs stays, although another node is better off.',
    edits: [
      { file: policy, find: 'return reactToDisk(finding, situation);', replace: 'return warn;' },
    ],
    scenario: 'reactions',
  },
];
