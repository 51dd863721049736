import type { SourceEdit } from '../../support/planted-source.ts';
import type { Emphasis, Mutation } from '../mutation.ts';

const roleMachine = 'mysql-bridge/replication/role/core/role-machine.ts';
const roleTasks = 'mysql-bridge/replication/role/role-tasks.ts';
const serverTrust = 'mysql-bridge/replication/role/core/server-trust.ts';
const ackQueue = 'mysql-bridge/replication/semisync/ack-queue.ts';

const notCompared: SourceEdit = {
  file: 'mysql-bridge/replication/cut/binlog-cut.ts',
  find: '    if (isCommitted(transaction.gtid)) comparison?.take(transaction);\n',
  replace: '',
};

/** Commits wait for the other logs, so a server is marked for rebuild while its node stops. */
const resetThenStopped: Emphasis = {
  nodeCount: 3,
  knobs: { thinkMs: 50 },
  faults: { kinds: ['reset-binlog', 'stop-node', 'hang-others'], everyMs: 700 },
};

/** Between Raft and mysqld: HAZARDS G1 to G9. */
export const bridgeMutations: readonly Mutation[] = [
  {
    id: 'ack-before-commit',
    rule: 'G1',
    breaks: 'A commit of the server is acked when it is proposed.',
    edits: [
      {
        file: ackQueue,
        find: 'if (next === undefined || next.index > this.#commitIndex) break;',
        replace: 'if (next === undefined || next.index > this.#highestIndex) break;',
      },
    ],
    scenario: 'cluster',
  },
  {
    id: 'ack-names-a-later-transaction',
    rule: 'G1',
    breaks: 'The cumulative ack names the newest transaction received, not the newest committed.',
    edits: [
      {
        file: ackQueue,
        find: '      position = next.position;',
        replace: '      position = this.#pending.at(-1)?.position ?? next.position;',
      },
    ],
    scenario: 'cluster',
  },
  {
    id: 'members-change-between-fragments',
    rule: 'G9',
    breaks: 'A configuration is appended between two fragments, and their transaction is acked.',
    edits: [
      { file: 'raft/core/proposals.ts', find: '  leader.awaitsMore = hasMore;\n', replace: '' },
      {
        file: 'mysql-bridge/replication/intake/proposal-outbox.ts',
        find: '      this.#checkContiguous(receipt, hasMore);\n',
        replace: '',
      },
    ],
    scenario: 'cluster',
  },
  {
    id: 'gate-open-before-apply',
    rule: 'G7, C8',
    breaks: 'Responses leave a new primary when it begins to catch up.',
    edits: [
      {
        file: roleMachine,
        find: "    this.#run({ kind: 'catch-up', term });",
        replace:
          "    this.#run({ kind: 'catch-up', term });\n    this.#emit({ kind: 'open-gate', term });",
      },
    ],
    scenario: 'cluster',
  },
  {
    id: 'promotion-waits-for-nothing',
    rule: 'G3, G6',
    breaks: 'A promotion neither waits for the applier nor compares the server with the log.',
    edits: [
      {
        file: roleTasks,
        find: 'if (await this.#server.running.waitForExecuted(wanted, catchUpSliceMs)) return;',
        replace: 'return;',
      },
      {
        file: serverTrust,
        find: "if (errant === '' && missing === '') return fine;",
        replace: "if (errant === '') return fine;",
      },
    ],
    scenario: 'cluster',
  },
  {
    id: 'no-cut-before-start',
    rule: 'G2',
    breaks: 'A server starts on its binlog as the crash left it.',
    edits: [
      {
        file: roleTasks,
        find: 'const cut = await cutBinlog((gtid) => ledger.hasTransaction(gtid));',
        replace: 'const cut: readonly string[] = [];',
      },
    ],
    scenario: 'cluster',
    emphasis: { faults: { kinds: ['isolate', 'crash-both', 'crash-mysqld'], everyMs: 2500 } },
  },
  {
    id: 'cut-before-the-log-decided',
    rule: 'G2, G3',
    breaks: 'The binlog is cut at a commit index from before any leader was known.',
    edits: [
      {
        file: roleMachine,
        find: '    if (!this.#leadership.isTailDecided) return;\n',
        replace: '',
      },
    ],
    scenario: 'cluster',
    emphasis: { faults: { kinds: ['isolate', 'crash-both', 'crash-sidecar'], everyMs: 2500 } },
  },
  {
    id: 'tail-decided-by-earlier-terms',
    rule: 'G5',
    breaks:
      'A leader cuts what an earlier process of its server proposed in the same term and the log may still commit, and no binlog is compared with the log by content.',
    edits: [
      {
        file: 'mysql-bridge/replication/role/core/leadership-view.ts',
        find: '(!isLeader || commitIndex === lastIndex)',
        replace: '(!isLeader || commitIndex <= lastIndex)',
      },
      {
        file: 'mysql-bridge/replication/cut/binlog-cut.ts',
        find: 'scanFile(handle, { ...options, file });',
        replace: 'scanFile(handle, { ...options, file, logged: null });',
      },
    ],
    scenario: 'cluster',
    // While the other logs hang, a leader's server dies and is cut; an administrator's write takes
    // the GTID that the log still holds.
    emphasis: {
      nodeCount: 3,
      knobs: { thinkMs: 100 },
      faults: { kinds: ['gtid-reused-in-term'], everyMs: 8000 },
    },
  },
  {
    id: 'deposed-primary-stopped-politely',
    rule: 'G2',
    breaks: 'A deposed primary is shut down, not killed: its waiting commits go through.',
    edits: [
      {
        file: roleTasks,
        find: '    this.disconnect();\n    await this.#parts.server.kill();',
        replace:
          '    this.disconnect();\n    await this.#parts.server.stop({ deadlineMs: 10_000 });',
      },
    ],
    scenario: 'cluster',
    emphasis: { faults: { kinds: ['isolate', 'partition', 'crash-twice'], everyMs: 3000 } },
  },
  {
    id: 'deposed-primary-not-fenced',
    rule: 'G7',
    breaks: 'A primary that lost its leadership goes on as it is.',
    edits: [
      {
        file: roleMachine,
        // biome-ignore lint/suspicious/noTemplateCurlyInString: it is the text of the source, not a template.
        find: '    this.#fence(`leadership of term ${writable} ended`);\n',
        replace: '',
      },
    ],
    scenario: 'cluster',
    emphasis: {
      faults: { kinds: ['isolate', 'isolate-and-pause', 'pause-sidecar'], everyMs: 3000 },
    },
  },
  {
    id: 'gate-open-at-the-fence',
    rule: 'G7',
    breaks: 'The gate stays open while a deposed primary is killed.',
    edits: [
      {
        file: roleMachine,
        find: "    this.#emit({ kind: 'close-gate', reason });\n    this.#emit({ kind: 'stop-acks' });\n    if (",
        replace: "    this.#emit({ kind: 'stop-acks' });\n    if (",
      },
    ],
    scenario: 'cluster',
  },
  // These rules back each other up. With an immediate kill, even all of them may be missing.
  {
    id: 'acks-after-deposition',
    rule: 'G7',
    breaks:
      'A deposed primary goes on acking what the log commits: neither fence, nor gate, nor intake stops it, and the kill comes late.',
    edits: [
      {
        file: roleTasks,
        find: '    this.disconnect();\n    await this.#parts.server.kill();',
        replace:
          '    await this.#parts.clock.delay(2000);\n    this.disconnect();\n    await this.#parts.server.kill();',
      },
      {
        file: roleMachine,
        find: "    this.#emit({ kind: 'stop-acks' });\n    if (",
        replace: '    if (',
      },
      {
        file: ackQueue,
        find: "      case 'leadership-ended':\n        return this.#shut();",
        replace: "      case 'leadership-ended':\n        return nothing;",
      },
      {
        file: ackQueue,
        find: '        if (input.term > this.#term) return this.#shut();\n        if (input.term < this.#term) return nothing;\n',
        replace: '',
      },
      {
        file: 'mysql-bridge/replication/intake/binlog-intake.ts',
        find: "if (status.role !== 'leader' || status.term !== mode.term) this.#endLeadership();",
        replace:
          "if (status.role !== 'leader' || status.term !== mode.term) this.#onCommit(status.commitIndex, mode.term);",
      },
    ],
    scenario: 'cluster',
    emphasis: { knobs: { thinkMs: 50 }, faults: { kinds: ['isolate'], everyMs: 3000 } },
  },
  {
    id: 'errant-server-serves',
    rule: 'G5',
    breaks:
      'The transactions that a server executed are never compared with the log, not even after a shutdown with uncommitted ones.',
    edits: [
      {
        file: 'mysql-bridge/replication/ledger/transaction-ledger.ts',
        find: 'return executed.subtract(this.#state.committed);',
        replace: 'return executed.subtract(executed);',
      },
      {
        file: 'mysql-bridge/replication/cut/binlog-cut.ts',
        find: 'if (from !== null && wasClosed && options.acceptsErrant !== true) {',
        replace: 'if (false) {',
      },
    ],
    scenario: 'cluster',
    // A shutdown commits the waiting transactions of an isolated leader, which no other log has.
    emphasis: {
      nodeCount: 3,
      knobs: { thinkMs: 100 },
      faults: { kinds: ['shutdown-while-hung'], everyMs: 5000 },
    },
  },
  {
    id: 'reset-gtids-pardoned',
    rule: 'G6, N8',
    breaks: 'A server whose GTIDs were reset goes on, whatever is missing in what it has executed.',
    edits: [
      {
        file: serverTrust,
        find: "if (vanished !== '') {",
        replace: "if (vanished === 'never') {",
      },
      {
        file: serverTrust,
        find: 'if (!isGap && !wasBinlogReset) return fine;',
        replace: 'return fine;',
      },
    ],
    scenario: 'cluster',
    emphasis: { nodeCount: 3, faults: { kinds: ['reset-binlog'], everyMs: 4000 } },
  },
  {
    id: 'errant-without-a-leaders-word',
    rule: 'G5, H26',
    breaks:
      'A starting server is classified as errant from the local log alone, without asking a leader.',
    edits: [
      {
        file: roleTasks,
        find: '    await ledger.caughtUpTo(await this.#readIndexOfLeader(signal), { signal });\n',
        replace: '',
      },
    ],
    scenario: 'cluster',
    emphasis: {
      nodeCount: 3,
      // The log is copied back slowly: entry by entry, with lost messages and slow writes.
      knobs: {
        thinkMs: 60,
        appendEntriesMax: 1,
        lossPermille: 300,
        slowPermille: 60,
        slowUsMax: 300_000,
        diskSlowPermille: 100,
        diskSlowUsMax: 1_200_000,
      },
      faults: { kinds: ['hang-log', 'crash-both', 'clog', 'crash-both'], everyMs: 1500 },
    },
  },
  {
    id: 'condemnation-in-memory-alone',
    rule: 'G2, G5',
    breaks: 'The rebuild mark is not written to disk, and no binlog is compared with the log.',
    edits: [
      {
        file: 'mysql-bridge/replication/role/rebuild-mark-writer.ts',
        find: 'await this.#server.markForRebuild(mark);',
        replace: 'void this.#server;',
      },
      notCompared,
    ],
    scenario: 'cluster',
    emphasis: resetThenStopped,
  },
  {
    id: 'condemnation-not-read',
    rule: 'G2, G5',
    breaks:
      'A node starts a server that it marked for rebuild before a restart, and no binlog is compared with the log.',
    edits: [
      {
        file: 'mysql-bridge/replication/role/bridge.ts',
        find: 'if (mark !== null) this.#tasks.feedMarkWritten(mark);',
        replace: '',
      },
      {
        file: 'test/simulation/node/sim-server.ts',
        find: 'const rebuildMark = await this.rebuildMark();',
        replace: 'const rebuildMark: RebuildMark | null = null as RebuildMark | null;',
      },
      notCompared,
    ],
    scenario: 'cluster',
    emphasis: resetThenStopped,
  },
  {
    id: 'binlog-not-compared',
    rule: 'G2',
    breaks:
      'The binlog cut compares only GTIDs, so a GTID that a server reused just before it died is taken for the one in the log.',
    edits: [notCompared],
    scenario: 'cluster',
    // While the node process sleeps or is cut off, an administrator resets the GTIDs and writes;
    // then both processes die.
    emphasis: {
      nodeCount: 3,
      knobs: { thinkMs: 30 },
      faults: {
        kinds: ['reset-binlog', 'errant-write', 'pause-sidecar', 'cut-own-mysqld', 'crash-both'],
        everyMs: 400,
      },
    },
  },
  {
    id: 'guard-acks',
    rule: 'G5',
    breaks: 'A write on a read-only server is acked instead of being refused.',
    edits: [
      {
        file: 'mysql-bridge/replication/intake/binlog-intake.ts',
        find: 'else if (this.#hasErrantWrite) this.#options.onErrantWriter?.(effect.connectionId);',
        replace: 'else this.#client?.sendAck(effect.end);',
      },
      {
        file: 'mysql-bridge/replication/intake/binlog-intake.ts',
        find: "else if (mode.kind === 'guard') this.#refuseErrant(effect.payload.gtid);",
        replace: '',
      },
    ],
    scenario: 'cluster',
    emphasis: { faults: { kinds: ['errant-write'], everyMs: 3000 } },
  },
  {
    id: 'guard-absent',
    rule: 'G5',
    breaks: 'A write on a read-only server is not reported while it waits for its ack.',
    edits: [
      {
        file: 'mysql-bridge/replication/intake/binlog-intake.ts',
        find: "else if (mode.kind === 'guard') this.#refuseErrant(effect.payload.gtid);",
        replace: '',
      },
    ],
    scenario: 'cluster',
    emphasis: { faults: { kinds: ['errant-write', 'transfer', 'crash-sidecar'], everyMs: 3000 } },
  },
  {
    id: 'ledger-counts-uncommitted',
    rule: 'G2, G6',
    breaks:
      'The ledger counts what is in the log and not committed, and the applier is fed from it.',
    edits: [
      {
        file: 'mysql-bridge/replication/ledger/transaction-ledger.ts',
        find: '      last: this.#raft.status.commitIndex,',
        replace: '      last: this.#raft.status.lastIndex,',
      },
      {
        file: 'mysql-bridge/replication/ledger/transaction-ledger.ts',
        find: 'if (this.#raft.status.commitIndex <= this.#state.index) return;',
        replace: 'if (this.#raft.status.lastIndex <= this.#state.index) return;',
      },
    ],
    scenario: 'cluster',
  },
  {
    id: 'applier-fed-uncommitted',
    rule: 'G2',
    breaks: 'A replica is sent what is in the log and not committed.',
    edits: [
      {
        file: 'mysql-bridge/replication/source/dump-stream.ts',
        find: '    while (this.#nextIndex <= ledger.ledgerIndex) {\n      const range = { first: this.#nextIndex, last: ledger.ledgerIndex };',
        replace:
          '    while (this.#nextIndex <= Math.max(ledger.ledgerIndex, log.status.lastIndex)) {\n      const range = { first: this.#nextIndex, last: Math.max(ledger.ledgerIndex, log.status.lastIndex) };',
      },
    ],
    scenario: 'cluster',
  },
  {
    id: 'abandoned-fragments-sent',
    rule: 'G9',
    breaks: 'Fragments of a transaction that never ended are sent to a replica.',
    edits: [
      {
        file: 'mysql-bridge/replication/source/dump-stream.ts',
        find: "      if (finalIndex === 'abandoned') return true;",
        replace: '',
      },
      {
        file: 'mysql-bridge/replication/source/dump-stream.ts',
        find: '    this.#sendingUntil = finalIndex;',
        replace: "    this.#sendingUntil = finalIndex === 'abandoned' ? firstIndex : finalIndex;",
      },
    ],
    scenario: 'cluster',
    emphasis: {
      knobs: { fragmentBytesMax: 256, largeBytes: 4000, appendEntriesMax: 4, thinkMs: 150 },
      faults: { kinds: ['crash-mid-step'], everyMs: 2000 },
    },
  },
  {
    id: 'one-file-for-every-leader',
    rule: 'G6',
    breaks: 'The stream for a replica keeps one logical clock across leaders and restarts.',
    edits: [
      {
        file: 'mysql-bridge/replication/source/dump-timeline.ts',
        find: '    const isSameFile = this.isBegun && (this.#onlyFile !== null || (isContinued && !isFull));',
        replace: '    const isSameFile = this.isBegun && (isContinued || !isFull);',
      },
    ],
    scenario: 'cluster',
  },
  {
    id: 'promoted-twice-in-one-term',
    rule: 'G3, G5',
    breaks: 'A server is promoted twice in one term, on a log that is not decided to its end.',
    edits: [
      {
        file: roleMachine,
        find: ' || term <= this.#lastWritableTerm) return;',
        replace: ') return;',
      },
      {
        file: 'mysql-bridge/replication/role/core/leadership-view.ts',
        find: '(!isLeader || commitIndex === lastIndex)',
        replace: '(!isLeader || commitIndex <= lastIndex)',
      },
      {
        file: roleTasks,
        find: 'await this.#applyUpTo(lastIndex, signal);',
        replace: 'await this.#applyUpTo(readyIndex, signal);',
      },
      // Otherwise a leader that has lost its server leaves the term before the next promotion.
      {
        file: 'raft/hand-over.ts',
        find: 'Promise.race([over, deadline]).then(stepDown, stepDown);',
        replace: 'Promise.race([over, deadline]).catch(stepDown);',
      },
    ],
    scenario: 'cluster',
    emphasis: {
      nodeCount: 3,
      knobs: { thinkMs: 100 },
      faults: { kinds: ['hang-others', 'crash-mysqld'], everyMs: 1000 },
    },
  },
  {
    id: 'left-behind-server-lives',
    rule: 'G2, G7',
    breaks: 'A node process starts beside the server that an earlier one left behind.',
    edits: [
      {
        file: 'test/simulation/node/sim-server.ts',
        find: "    this.#mysqld.process?.kill('left behind');\n",
        replace: '',
      },
    ],
    scenario: 'cluster',
    emphasis: { knobs: { isOrphaning: 1 } },
  },
  {
    id: 'dead-server-leads-on',
    rule: 'C10',
    breaks: 'A leader whose server died keeps the leadership, and nobody can be promoted.',
    edits: [
      {
        file: roleMachine,
        find: "(wasWritable || this.#state.kind === 'catching-up')) {",
        replace: 'false) {',
      },
    ],
    scenario: 'cluster',
    // Seldom: a server that died twice in a short time makes its leader give way by another rule.
    emphasis: { faults: { kinds: ['crash-mysqld'], everyMs: 15_000 } },
  },
  {
    id: 'outbox-forgets-what-raft-refused',
    rule: 'G3',
    breaks: 'A transaction that Raft cannot accept yet is dropped and never proposed.',
    edits: [
      {
        file: 'mysql-bridge/replication/intake/proposal-outbox.ts',
        find: "if (code === 'RAFT_TOO_MANY_IN_FLIGHT') return { kind: 'waiting' };",
        replace:
          "if (code === 'RAFT_TOO_MANY_IN_FLIGHT') {\n          this.#waiting.splice(0, batch.length);\n          return { kind: 'waiting' };\n        }",
      },
    ],
    scenario: 'cluster',
    emphasis: { knobs: { uncommittedBytesMax: 2000, syncUsMax: 20_000, thinkMs: 100 } },
  },
];
