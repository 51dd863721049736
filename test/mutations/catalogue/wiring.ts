import type { Mutation } from '../mutation.ts';

const admin = 'mysql-bridge/server/control/mysql-admin.ts';

/** How the parts of a node are put together, and what a change of roles says to its server. */
export const wiringMutations: readonly Mutation[] = [
  {
    id: 'proxy-not-told-of-the-fence',
    rule: 'G7',
    breaks: 'The node closes its gate, and does not notify its proxy.',
    edits: [
      {
        file: 'node/wiring/gate.ts',
        find: '    this.#proxy.closeGate(reason);\n',
        replace: '',
      },
    ],
    scenario: 'cluster',
  },
  {
    id: 'all-is-committed-to-the-cut',
    rule: 'G2',
    breaks: 'The cut is told that every transaction of a binlog is committed.',
    edits: [
      {
        file: 'node/wiring/bridge-wiring.ts',
        find: 'isCommitted, ...options,',
        replace: 'isCommitted: () => true, ...options,',
      },
    ],
    scenario: 'cluster',
    emphasis: { faults: { kinds: ['isolate', 'crash-both', 'crash-mysqld'], everyMs: 2500 } },
  },
  {
    id: 'gtid-of-an-earlier-life-proposed',
    rule: 'G6',
    breaks: 'A GTID that the log has is only known to the dump under which it was proposed.',
    edits: [
      {
        file: 'node/wiring/bridge-wiring.ts',
        find: 'isLogged: (gtid) => ledger.hasTransaction(gtid),',
        replace: 'isLogged: () => false,',
      },
    ],
    scenario: 'cluster',
    // A server succeeds another as primary, and an administrator reuses a GTID of the former one.
    emphasis: {
      nodeCount: 3,
      knobs: { thinkMs: 300 },
      faults: { kinds: ['reset-and-replay', 'transfer'], everyMs: 3000 },
    },
  },
  {
    id: 'writable-for-administrators-alone',
    rule: 'C10',
    breaks: 'A new primary refuses the writes of applications.',
    edits: [
      {
        file: admin,
        find: "if (isWritable) await this.#control.query('SET GLOBAL read_only = OFF', options);",
        replace:
          "if (isWritable) await this.#control.query('SET GLOBAL super_read_only = OFF', options);",
      },
    ],
    scenario: 'cluster',
  },
  {
    id: 'primary-goes-on-applying',
    rule: 'G6',
    breaks: 'Replication is not stopped when a server is promoted.',
    edits: [
      {
        file: admin,
        find: 'await stopReplica(this.#control, this.#unlessStalled(stopTimeoutMs));\n    } finally',
        replace: '} finally',
      },
    ],
    scenario: 'cluster',
  },
];
