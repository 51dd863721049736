import type { Mutation } from '../mutation.ts';

const roleTasks = 'mysql-bridge/replication/role/role-tasks.ts';
const mysqlAdmin = 'mysql-bridge/server/control/mysql-admin.ts';

/** Clients are busy, so that a power cut finds writes that are not on disk. */
const losingWrites: Pick<Mutation, 'scenario' | 'emphasis'> = {
  scenario: 'cluster',
  emphasis: {
    nodeCount: 3,
    knobs: { thinkMs: 30, binlogBytesMax: 1_073_741_824 },
    faults: { kinds: ['power-cut', 'power-cut-all'], everyMs: 5000 },
  },
};

/** The log is compacted every second or two. */
const compacting: Pick<Mutation, 'scenario' | 'emphasis'> = {
  scenario: 'cluster',
  emphasis: {
    nodeCount: 3,
    knobs: { snapshotEveryBytes: 1, snapshotsKept: 1, heldLogBytes: 1, thinkMs: 30 },
    faults: { kinds: ['transfer'], everyMs: 8000 },
  },
};

/**
 * The recovery of a server whose binlog and redo log lost writes:
 * mysql-bridge/replication/cut/DESIGN.md.
 */
export const recoveryMutations: readonly Mutation[] = [
  {
    id: 'committed-left-in-the-binlog',
    rule: 'G8, H36',
    breaks:
      'A binlog without uncommitted transactions stays, so a server claims what its engine has lost.',
    edits: [
      {
        file: 'mysql-bridge/replication/cut/binlog-cut.ts',
        find: 'await files.removeAll();\n  return outcome',
        replace:
          "if (outcome?.kind === 'cut' && outcome.transactions > 0) await files.removeAll();\n  return outcome",
      },
    ],
    ...losingWrites,
  },
  {
    id: 'older-binlogs-left',
    rule: 'G8, H36',
    breaks: 'Only the newest binlog file is emptied, and its head names all earlier transactions.',
    edits: [
      {
        file: 'test/simulation/node/binlog-access.ts',
        find: 'disk().binlog.clear();',
        replace:
          'const { newest } = disk().binlog; newest?.truncate(newest.chunks[0]?.length ?? 0);',
      },
    ],
    scenario: 'cluster',
    emphasis: { ...losingWrites.emphasis, knobs: { thinkMs: 30, binlogBytesMax: 4096 } },
  },
  {
    id: 'unrecorded-statements-run-again',
    rule: 'G6, H37',
    breaks: 'Statements that only the binlog knew of are applied again, after later ones.',
    edits: [
      {
        file: roleTasks,
        find: 'if (unrecorded.isEmpty) return executed;',
        replace: 'return executed;',
      },
    ],
    ...losingWrites,
  },
  {
    id: 'lost-statements-count-as-run',
    rule: 'G8, H37',
    breaks: 'Statements after the newest transaction of the engine count as executed too.',
    edits: [
      {
        file: 'mysql-bridge/replication/ledger/log-gaps.ts',
        find: 'let ahead = executed.count;',
        replace: 'let ahead = executed.count + 1n;',
      },
      { file: roleTasks, find: 'if (unexplained !== null) {', replace: 'if (false) {' },
    ],
    ...losingWrites,
  },
  {
    id: 'compacted-before-durable',
    rule: 'G10, H38',
    breaks: 'The log is compacted up to what a server has applied, whether it is on disk or not.',
    edits: [
      {
        file: 'mysql-bridge/replication/role/connected-server.ts',
        find: 'await admin.syncToDisk();',
        replace: '',
      },
    ],
    ...compacting,
  },
  {
    id: 'compacted-without-a-rotation',
    rule: 'G10, H38',
    breaks: 'The log is compacted past statements whose GTIDs only the binlog has.',
    edits: [{ file: mysqlAdmin, find: "['BINARY', 'ENGINE']", replace: "['ENGINE']" }],
    ...compacting,
  },
  {
    id: 'compacted-without-a-redo-sync',
    rule: 'G10, H38',
    breaks: 'A server rotates its binlog before the log is compacted, but syncs no redo log.',
    edits: [{ file: mysqlAdmin, find: "['BINARY', 'ENGINE']", replace: "['BINARY']" }],
    ...compacting,
  },
];
