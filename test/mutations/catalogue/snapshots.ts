import type { Emphasis, Mutation } from '../mutation.ts';

const directory = 'mysql-bridge/storage/snapshot';

/** The log is compacted every second or two, and kept for nobody who is away. */
function compacting(
  kinds: readonly string[],
  knobs: Emphasis['knobs'] = {},
  everyMs = 4000,
): Pick<Mutation, 'scenario' | 'emphasis'> {
  const usual = {
    snapshotEveryBytes: 1,
    snapshotsKept: 1,
    heldLogBytes: 1,
    snapshotPieceMs: 5,
    hasWitness: 0,
    isCloning: 0,
  };
  return {
    scenario: 'cluster',
    emphasis: { nodeCount: 3, knobs: { ...usual, ...knobs }, faults: { kinds, everyMs } },
  };
}

/** No node keeps a standing snapshot. */
const cloning = { isCloning: 1, hasSmallDisks: 0 };

/** Snapshots of MySQL, and what the log may lose for them. */
export const snapshotMutations: readonly Mutation[] = [
  {
    id: 'compacted-before-the-sync',
    rule: 'G10',
    breaks: 'A node compacts what its server has applied, but does not have on disk yet.',
    edits: [
      {
        file: `${directory}/log-compactor.ts`,
        find: 'if (!(await bridge.makeDurable(index))) return;',
        replace: '',
      },
    ],
    ...compacting(['power-cut-after-compaction'], cloning),
  },
  {
    id: 'compacted-without-a-log-start',
    rule: 'G10',
    breaks: 'A node compacts its log without a record of what came before it.',
    edits: [
      {
        file: `${directory}/log-compactor.ts`,
        find: 'await this.#startableUpTo(hold.index)',
        replace: 'hold.index',
      },
    ],
    ...compacting(['power-cut-after-compaction'], cloning),
  },
  {
    id: 'absent-member-holds-nothing',
    rule: 'G10',
    breaks: 'The log is not kept for a member that is away, whatever its limit.',
    edits: [
      {
        file: `${directory}/core/log-holds.ts`,
        find: 'sizes.bytes <= sizes.bytesMax',
        replace: 'false',
      },
    ],
    ...compacting(['long-absence'], { heldLogBytes: 0 }),
  },
  {
    id: 'copy-counts-unseen',
    rule: 'G10, H10',
    breaks: 'A snapshot counts before its server has passed another health check.',
    edits: [
      { file: `${directory}/snapshot-taker.ts`, find: 'bridge.trustedPolls + 2', replace: '0' },
    ],
    ...compacting(['unlogged-write'], {}, 2500),
  },
  {
    id: 'copied-before-applied',
    rule: 'G10',
    breaks: 'A server is copied before it has applied the index of the snapshot.',
    edits: [
      {
        file: `${directory}/snapshot-taker.ts`,
        find: 'await whileApplying(parts, isApplied, signal);\n  const meta = raft.describeSnapshot(index);',
        replace: 'const meta = raft.describeSnapshot(raft.status.appliedIndex);',
      },
    ],
    ...compacting(['applier-waits', 'pause-mysqld']),
  },
  {
    id: 'outdated-server-kept',
    rule: 'C10',
    breaks: 'A server that lacks entries which the log has compacted is not rebuilt.',
    edits: [
      {
        file: 'mysql-bridge/replication/role/core/server-trust.ts',
        find: "if (purged === '') return fine;",
        replace: 'return fine;',
      },
    ],
    ...compacting(['long-absence']),
  },
  {
    id: 'purged-forgotten-at-a-start',
    rule: 'G6',
    breaks: 'After a start, a ledger takes the beginning of its log for that of the cluster.',
    edits: [
      {
        file: 'mysql-bridge/replication/ledger/ledger-start.ts',
        find: 'if (index === 0) return',
        replace: 'return',
      },
    ],
    ...compacting(['long-absence', 'crash-both'], {}, 1200),
  },
  {
    id: 'wrong-copies-trusted',
    rule: 'G8',
    breaks: 'A server whose data differs is rebuilt from a copy of that data.',
    edits: [
      {
        file: 'mysql-bridge/consistency/repair/core/repair-machine.ts',
        find: "{ kind: 'distrust-copies' }, ",
        replace: '',
      },
    ],
    ...compacting(['data-differs'], { thinkMs: 2400 }),
  },
  {
    id: 'witness-forgets-the-absent',
    rule: 'G3',
    breaks: 'A witness drops entries that one server alone has.',
    edits: [
      {
        file: 'node/witness.ts',
        find: 'this.#holds.observe(peers, raft.status)',
        replace: '[]',
      },
    ],
    // A witness keeps what a server's log has, which hides this until the server's disk fills.
    ...compacting(['lone-server-lost'], { hasWitness: 1, isCopyUnguarded: 1 }),
  },
];
