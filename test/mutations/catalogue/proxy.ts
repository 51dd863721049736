import type { Mutation } from '../mutation.ts';

const sessionFile = 'proxy/worker/session.ts';
const confirmationFile = 'proxy/worker/confirmation.ts';
const freshnessFile = 'mysql-bridge/replication/role/freshness.ts';

/** Busy clients, so that each lost primary leaves several commands without an answer. */
const lostCommands: NonNullable<Mutation['emphasis']> = {
  nodeCount: 3,
  knobs: { thinkMs: 60, isOrphaning: 0 },
  faults: { kinds: ['crash-mysqld', 'crash-both'], everyMs: 2500 },
};

/** Between clients and mysqld: HAZARDS C7 to C9, G4, H16, H32. */
export const proxyMutations: readonly Mutation[] = [
  {
    id: 'response-not-held',
    rule: 'C8, H15',
    breaks: 'Responses of the primary leave without a quorum round.',
    edits: [
      {
        file: sessionFile,
        find: 'const mayLeave = !this.#isOnPrimary() || this.#machine.isReleased || this.#confirmation.isGiven;',
        replace: 'const mayLeave = true;',
      },
    ],
    scenario: 'cluster',
    emphasis: {
      knobs: { isLeaseOn: 0, thinkMs: 20 },
      faults: { kinds: ['isolate-and-pause', 'partition', 'pause-sidecar'], everyMs: 4000 },
    },
  },
  {
    id: 'end-of-transaction-not-confirmed',
    rule: 'C2, C8',
    breaks: 'Where transactions are confirmed once, at their end, nothing confirms it.',
    edits: [
      {
        file: 'proxy/core/transaction-steps.ts',
        find: 'return this.#isStep && isAnswered && !hasFailed && inTransaction && !isSeries;',
        replace: 'return this.#isStep && isAnswered && !hasFailed && !isSeries;',
      },
      {
        file: 'proxy/core/transaction-steps.ts',
        find: "  'locking-read',\n",
        replace: "  'locking-read',\n  'commit',\n",
      },
    ],
    scenario: 'cluster',
    emphasis: {
      // A whole transaction must pass between two leaders.
      knobs: {
        isLeaseOn: 0,
        isConfirmedOnce: 1,
        thinkMs: 60,
        isOrphaning: 0,
        transactionReaders: 4,
        delayUsMax: 300,
        lossPermille: 0,
        slowPermille: 0,
        diskSlowPermille: 0,
      },
      faults: { kinds: ['isolate-and-pause', 'partition', 'pause-sidecar'], everyMs: 4000 },
    },
  },
  {
    id: 'start-of-transaction-not-confirmed',
    rule: 'C1, C8',
    breaks: 'The statement that takes the snapshot of a transaction does not wait for a round.',
    edits: [
      {
        file: 'proxy/core/transaction-steps.ts',
        find: "return this.#confirmed === 'snapshot';",
        replace: 'return inTransaction;',
      },
    ],
    scenario: 'cluster',
    emphasis: {
      knobs: { isLeaseOn: 0, isConfirmedOnce: 0, thinkMs: 60, transactionReaders: 4 },
      faults: { kinds: ['isolate-and-pause', 'partition', 'pause-sidecar'], everyMs: 4000 },
    },
  },
  {
    id: 'deposed-primary-answers',
    rule: 'G7, H16',
    breaks: 'Sessions stay on a server after its role has changed.',
    edits: [
      {
        file: sessionFile,
        find: '    if (this.#hasPermission()) return true;\n    this.end',
        replace: '    if (this.#server !== undefined) return true;\n    this.end',
      },
      {
        file: sessionFile,
        find: "if (goesOn) this.#step({ kind: 'client-bytes'",
        replace: "if (this.#server !== undefined) this.#step({ kind: 'client-bytes'",
      },
      {
        file: sessionFile,
        find: 'if (this.#hasPermission() && this.#host.isStillWanted(binding, this.port, isNew)) return;',
        replace: 'if (this.#server !== null) return;',
      },
    ],
    scenario: 'cluster',
    // After a transfer, the former primary's server keeps running, and so do its connections.
    emphasis: {
      nodeCount: 3,
      knobs: { isLeaseOn: 1 },
      faults: { kinds: ['transfer', 'transfer', 'isolate'], everyMs: 700 },
    },
  },
  {
    id: 'session-outlives-the-hand-over',
    rule: 'C8, H16',
    breaks: 'A read-write session stays on a primary that has handed over, and is answered there.',
    edits: [
      {
        file: 'proxy/worker/backend.ts',
        find: 'return this.#host.gate.epoch(permission.kind) === permission.epoch;',
        replace:
          "return permission.kind === 'gate' || this.#host.gate.epoch(permission.kind) === permission.epoch;",
      },
      {
        file: sessionFile,
        find: 'if (this.#hasPermission() && this.#host.isStillWanted(binding, this.port, isNew)) return;',
        replace:
          'if (this.#isOnPrimary() || (this.#hasPermission() && this.#host.isStillWanted(binding, this.port, isNew))) return;',
      },
      {
        file: 'proxy/worker/worker-hold.ts',
        find: "if (isHandedOver && isOnPrimary) session.end('moved');",
        replace: "if (isHandedOver && !isOnPrimary) session.end('moved');",
      },
    ],
    scenario: 'cluster',
    emphasis: {
      nodeCount: 3,
      knobs: { isLeaseOn: 0, thinkMs: 50 },
      faults: { kinds: ['transfer'], everyMs: 2500 },
    },
  },
  {
    id: 'round-begun-before-the-command',
    rule: 'C8',
    breaks:
      'A response is released by a quorum round that was confirmed before its command arrived.',
    edits: [
      {
        file: confirmationFile,
        find: 'if (this.#isRoundRequested) this.#round = this.#host.requestRound();',
        replace: 'if (this.#isRoundRequested) this.#round ??= this.#host.requestRound();',
      },
      {
        file: confirmationFile,
        find: 'else this.#round = usesLease ? null : gate.nextRound;',
        replace: 'else this.#round ??= usesLease ? null : gate.nextRound;',
      },
    ],
    scenario: 'cluster',
    emphasis: {
      knobs: { isLeaseOn: 0 },
      faults: { kinds: ['isolate-and-pause', 'partition', 'pause-sidecar'], everyMs: 4000 },
    },
  },
  {
    id: 'expected-commit-confirms',
    rule: 'C8, H15',
    breaks: 'The answer to a command that is expected to commit leaves without a round.',
    edits: [
      {
        file: confirmationFile,
        find: 'else this.#round = usesLease ? null : gate.nextRound;',
        replace: 'else this.#round = usesLease ? null : 0n;',
      },
    ],
    scenario: 'cluster',
    emphasis: {
      knobs: { isLeaseOn: 0, thinkMs: 20 },
      faults: { kinds: ['isolate-and-pause', 'partition', 'pause-sidecar'], everyMs: 4000 },
    },
  },
  {
    id: 'command-sent-twice',
    rule: 'C9',
    breaks: 'A command goes to the server a second time.',
    edits: [
      {
        file: 'proxy/core/session-machine.ts',
        find: '    if (!run.isLast) return;\n    this.#isSending = false;\n    // An empty',
        replace:
          '    if (!run.isLast) return;\n    if (run.isFirst) this.#server.send(run.bytes);\n    this.#isSending = false;\n    // An empty',
      },
    ],
    scenario: 'cluster',
  },
  {
    id: 'lost-commit-is-an-error',
    rule: 'G4, C9',
    breaks: 'A connection lost in COMMIT is reported as a definite error.',
    edits: [
      {
        file: 'proxy/core/ending.ts',
        find: "if (stake.command === 'started' && stake.mayWrite) return 'PROXY_OUTCOME_UNKNOWN';",
        replace: "if (stake.command === 'started' && stake.mayWrite) return 'PROXY_NOT_EXECUTED';",
      },
    ],
    scenario: 'cluster',
  },
  {
    id: 'outcome-told-too-early',
    rule: 'G4, C9',
    breaks: 'The log is searched for a lost command before a later term has committed anything.',
    edits: [
      {
        file: 'mysql-bridge/replication/ledger/commit-finder.ts',
        find: '(question) => isTailDecided && term > question.term',
        replace: '(question) => isTailDecided || term >= question.term',
      },
    ],
    scenario: 'cluster',
    emphasis: lostCommands,
  },
  {
    id: 'outcome-searched-from-own-index',
    rule: 'G4, C9',
    breaks: "The search begins at the forwarding node's commit index, and finds an earlier commit.",
    edits: [
      {
        file: 'proxy/worker/backend.ts',
        find: 'Math.max(this.#mark.index, this.#host.gate.commitIndex)',
        replace: 'this.#host.gate.commitIndex',
      },
    ],
    scenario: 'cluster',
    emphasis: lostCommands,
  },
  {
    id: 'read-only-port-on-the-primary',
    rule: 'H32, S4',
    breaks: 'Read-only sessions are sent to the local server while it is the primary.',
    edits: [
      {
        file: 'node/status/proxy-view.ts',
        find: "if (role.kind === 'replica') replicas.push",
        replace: "if (role.kind === 'replica' || role.kind === 'primary') replicas.push",
      },
    ],
    scenario: 'cluster',
  },
  {
    id: 'fresh-before-applied',
    rule: 'C12',
    breaks: 'A replica counts as fresh once it knows the read index, before it has applied it.',
    edits: [
      {
        file: freshnessFile,
        find: 'this.#marks.findLast(({ index }) => index <= appliedIndex);',
        replace: 'this.#marks.findLast(() => appliedIndex >= 0);',
      },
    ],
    scenario: 'cluster',
    emphasis: { knobs: { hasLimits: 1, thinkMs: 100 } },
  },
  {
    id: 'fresh-as-of-the-answer',
    rule: 'C12',
    breaks: "A replica counts as fresh as of the leader's answer, not as of its question.",
    edits: [
      {
        file: freshnessFile,
        find: 'this.#addMark({ atMs, index });',
        replace: 'this.#addMark({ atMs: Math.max(atMs, clock.monotonicMs()), index });',
      },
    ],
    scenario: 'cluster',
    emphasis: { knobs: { hasLimits: 1, thinkMs: 100, slowPermille: 100, slowUsMax: 300_000 } },
  },
  {
    id: 'permission-never-expires',
    rule: 'G3, H2',
    breaks: 'After a stall, the proxy answers commits that a shutdown of mysqld has released.',
    edits: [
      {
        file: 'proxy/shared-gate.ts',
        find: 'return nowNs >= Atomics.load(this.#expiry, 0);',
        replace: 'return false;',
      },
    ],
    scenario: 'cluster',
    emphasis: {
      nodeCount: 3,
      knobs: { thinkMs: 100 },
      faults: { kinds: ['shutdown-while-stalled'], everyMs: 12_000 },
    },
  },
];
