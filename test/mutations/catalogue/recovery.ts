import type { Mutation } from '../mutation.ts';

const roleTasks = 'mysql-bridge/role/role-tasks.ts';

/** Clients are busy, so that a power cut finds writes that are not on disk. */
const losingWrites: Pick<Mutation, 'scenario' | 'emphasis'> = {
  scenario: 'cluster',
  emphasis: {
    nodeCount: 3,
    knobs: { thinkMs: 30, binlogBytesMax: 1_073_741_824 },
    faults: { kinds: ['power-cut', 'power-cut-all'], everyMs: 5000 },
  },
};

/** The recovery of a server whose binlog and redo log lost writes: mysql-bridge/cut/DESIGN.md. */
export const recoveryMutations: readonly Mutation[] = [
  {
    id: 'committed-left-in-the-binlog',
    rule: 'G8, H36',
    breaks:
      'A binlog without uncommitted transactions stays, so a server claims what its engine has lost.',
    edits: [
      {
        file: 'mysql-bridge/cut/binlog-cut.ts',
        find: 'await files.removeAll();\n  return outcome;',
        replace:
          "if (outcome.kind === 'cut' && outcome.transactions > 0) await files.removeAll();\n  return outcome;",
      },
    ],
    ...losingWrites,
  },
  {
    id: 'unrecorded-statements-run-again',
    rule: 'G6, H37',
    breaks: 'Statements that only the binlog knew of are applied again, behind later ones.',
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
    breaks: 'Statements behind the newest transaction of the engine count as executed too.',
    edits: [
      {
        file: 'mysql-bridge/ledger/log-gaps.ts',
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
        file: 'mysql-bridge/role/connected-server.ts',
        find: 'await admin.syncToDisk();',
        replace: '',
      },
    ],
    scenario: 'cluster',
    emphasis: {
      nodeCount: 3,
      knobs: { snapshotEveryBytes: 1, snapshotsKept: 1, heldLogBytes: 1, thinkMs: 30 },
      faults: { kinds: ['transfer'], everyMs: 8000 },
    },
  },
];
