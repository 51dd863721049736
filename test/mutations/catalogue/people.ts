import type { Mutation } from '../mutation.ts';

const state = 'raft/core/state.ts';

/** Rules against human errors: edited files, held locks, and statements that replicas reject. */
export const peopleMutations: readonly Mutation[] = [
  {
    id: 'emptied-disk-votes',
    rule: 'H27',
    breaks: 'A node with an empty data directory votes at once, and its vote counts.',
    edits: [
      { file: state, find: 'if (disk === undefined) return true;', replace: 'return true;' },
      {
        file: 'raft/core/election.ts',
        find: '  if (state.hasOtherDisk(voter)) return;\n',
        replace: '',
      },
    ],
    scenario: 'cluster',
    emphasis: {
      faults: { kinds: ['empty-folder', 'isolate', 'crash-both', 'hang-log'], everyMs: 1500 },
    },
  },
  {
    id: 'other-history-admitted',
    rule: 'N16',
    breaks: 'A node whose log descends from another founding votes, counts and replicates.',
    edits: [
      {
        file: 'raft/origin/origin-guard.ts',
        find: 'admit(peer: NodeId, announced: LogOrigin | null): MessageFilter | null {',
        replace:
          "admit(peer: NodeId, announced: LogOrigin | null): MessageFilter | null { return () => 'deliver';",
      },
    ],
    scenario: 'cluster',
  },
  {
    id: 'unknown-voters-taken-for-learners',
    rule: 'N16',
    breaks: 'A log without a digest counts as related, although it names none of the members.',
    edits: [{ file: 'raft/origin/log-origin.ts', find: '.length > 1;', replace: '.length >= 0;' }],
    scenario: 'cluster',
    emphasis: { faults: { kinds: ['stray-founder', 'stray-folder'], everyMs: 8000 } },
  },
  {
    id: 'earlier-disk-counts',
    rule: 'H27, I9',
    breaks:
      'Entries that a node acknowledged before its data directory was emptied are still counted.',
    edits: [
      {
        file: 'raft/core/introductions.ts',
        find: 'if (hasLostEntries || isReplaced) resetProgress(state, leader, from);',
        replace: '',
      },
      {
        file: 'raft/core/receive-append-response.ts',
        find: 'return state.hasForgotten(voter) ? ',
        replace: 'return state === null ? ',
      },
    ],
    scenario: 'cluster',
    emphasis: { faults: { kinds: ['empty-folder', 'isolate', 'hang-others'], everyMs: 1500 } },
  },
  {
    id: 'answer-before-introduction',
    rule: 'H27, C8',
    breaks: 'An emptied node confirms a deposed leader, which does not know of its new disk yet.',
    edits: [
      {
        file: 'raft/tcp/introduction-gate.ts',
        find: '#isOpen = false;',
        replace: '#isOpen = true;',
      },
      {
        file: 'raft/core/receive-append.ts',
        find: 'state.mayVote ? state.seenReadRound : 0',
        replace: 'state.seenReadRound',
      },
    ],
    scenario: 'cluster',
    emphasis: { faults: { kinds: ['emptied-behind-leader'], everyMs: 15_000 } },
  },
  {
    id: 'loss-outlives-the-term',
    rule: 'H27, C10',
    breaks: 'A re-elected leader distrusts an emptied node that another leader has readmitted.',
    edits: [
      {
        file: 'raft/core/roles.ts',
        find: 'oldCopies: new Set()',
        replace: 'oldCopies: (state.oldCopies ??= new Set())',
      },
      {
        file: 'raft/core/introductions.ts',
        find: 'hasLostEntries && !isReplaced',
        replace: 'hasLostEntries',
      },
    ],
    scenario: 'cluster',
    // A deposed leader notices the loss, and a transfer brings it back.
    emphasis: {
      nodeCount: 3,
      faults: {
        kinds: ['emptied-behind-leader', 'transfer', 'transfer', 'transfer', 'transfer'],
        everyMs: 1500,
      },
    },
  },
  {
    id: 'two-demotions-at-once',
    rule: 'H27, I5',
    breaks: 'A deposed leader of five nodes demotes two emptied voters, and commits with them.',
    edits: [
      { file: 'raft/core/admission.ts', find: 'demotions === 1 ? next : member', replace: 'next' },
    ],
    scenario: 'cluster',
    emphasis: { nodeCount: 5, faults: { kinds: ['emptied-behind-leader'], everyMs: 10_000 } },
  },
  {
    id: 'edited-list-believed',
    rule: 'H27, I1',
    breaks:
      'A node whose `node.yaml` names nobody else is a cluster of its own, whatever its log says.',
    edits: [
      {
        file: 'node/config/known-members.ts',
        find: '  if (isSame) return;\n',
        replace: '  return;\n',
      },
      {
        file: state,
        find: 'this.memberships.restoreEntries(restored.membershipEntries);',
        replace:
          'if (config.initialMembers.length !== 1) this.memberships.restoreEntries(restored.membershipEntries);',
      },
      {
        file: state,
        find: 'settled === undefined ? !disk.isNew : settled === disk.id',
        replace: 'settled === undefined || settled === disk.id',
      },
    ],
    scenario: 'cluster',
    emphasis: { faults: { kinds: ['edit-members'], everyMs: 4000 } },
  },
  {
    id: 'unfit-data-kept',
    rule: 'C10, G8',
    breaks: 'A server whose data does not fit the log is never rebuilt.',
    edits: [
      {
        file: 'mysql-bridge/consistency/repair/core/repair-plan.ts',
        find: "kind !== 'data' || isReplayed",
        replace: "kind !== 'data' || !isReplayed",
      },
    ],
    scenario: 'cluster',
    emphasis: { faults: { kinds: ['data-differs'], everyMs: 8000 } },
  },
  {
    id: 'applier-left-alone',
    rule: 'C10',
    breaks: 'An applier that stopped with an error is never started again.',
    edits: [
      {
        file: 'mysql-bridge/replication/role/applier-manager.ts',
        find: 'await admin.applyAgain();\n  }',
        replace: '}',
      },
    ],
    scenario: 'cluster',
    emphasis: { faults: { kinds: ['applier-waits', 'server-lacks'], everyMs: 8000 } },
  },
  {
    id: 'begins-with-anybody',
    rule: 'I1',
    breaks: 'Nodes that would begin a cluster with different members let each other in.',
    edits: [
      {
        file: 'raft/tcp/handshake.ts',
        find: "const areBothNew = initialMembers !== '' && here.initialMembers !== '';",
        replace: 'const areBothNew = false;',
      },
    ],
    scenario: 'cluster',
    emphasis: { knobs: { beginsMistaken: 1 } },
  },
  {
    id: 'learner-votes-without-a-disk',
    rule: 'H27, C10',
    breaks:
      'A learner is promoted before the configuration names its disk: it counts and cannot vote.',
    edits: [
      {
        file: 'raft/core/learner-promotion.ts',
        find: 'return disk !== undefined || !hasDiskIds(membership);',
        replace: 'return disk !== undefined || hasDiskIds(membership) || true;',
      },
      // A learner reports its disk before it can catch up, and the leader records that first.
      {
        file: 'raft/core/admission.ts',
        find: 'if (reported === null) return member;',
        replace:
          "if (reported === null || (member.kind === 'learner' && !member.disk)) return member;",
      },
      {
        file: 'raft/core/state.ts',
        find: 'recorded === undefined ? reported.isNew :',
        replace: 'recorded === undefined ? false :',
      },
    ],
    scenario: 'cluster',
    emphasis: {
      nodeCount: 3,
      faults: { kinds: ['member-add', 'member-swap', 'lose-node', 'crash-sidecar'], everyMs: 1500 },
    },
  },
];
