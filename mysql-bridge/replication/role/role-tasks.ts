import { assertNever } from '../../../base/assert.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { codeOf, messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import type { LogIndex } from '../../../raft/core/types.ts';
import { formatGtid, type Gtid } from '../../formats/binlog/gtid.ts';
import { GtidSet } from '../../formats/binlog/gtid-set.ts';
import type { BridgeOptions, BridgeParts, ScheduledEvents } from './bridge-parts.ts';
import { type ConnectedServer, RoleTaskError, unackedPollMs } from './connected-server.ts';
import type { ServerFinding } from './core/reaction-policy.ts';
import type { RebuildCause, RoleInput, RoleTask } from './core/role-types.ts';
import { rebuildCauseOf } from './core/role-types.ts';
import {
  classifyErrantWrite,
  classifyExecuted,
  classifyGtidDifference,
  classifyReused,
  type Trust,
  type WriteFate,
} from './core/server-trust.ts';
import { untilFirstCommit } from './first-commit.ts';

/** How long a promotion waits for the applier before it checks for cancellation. */
const catchUpSliceMs = 250;
const writableTimeoutMs = scaledDeadline(5000);
const leaderPollMs = 50;

/** Receives the inputs that a task produces in addition to its result. */
export interface RoleTaskEvents {
  feed(input: RoleInput): void;
  report(finding: ServerFinding): void;
}

/**
 * Runs the role machine's tasks on the real server. It makes no decisions about roles, and only
 * reports whether each task succeeded.
 */
export class RoleTasks {
  readonly #parts: BridgeParts;
  readonly #options: BridgeOptions;
  readonly #events: RoleTaskEvents;
  readonly #server: ConnectedServer;
  #eventManager: ScheduledEvents | undefined;

  constructor(
    server: ConnectedServer,
    context: {
      readonly parts: BridgeParts;
      readonly options: BridgeOptions;
      readonly events: RoleTaskEvents;
    },
  ) {
    this.#server = server;
    this.#parts = context.parts;
    this.#options = context.options;
    this.#events = context.events;
  }

  run(task: RoleTask, signal: AbortSignal): Promise<void> {
    switch (task.kind) {
      case 'cut-binlog':
        return this.#cutBinlog();
      case 'start-server':
        return this.#startServer(signal);
      case 'follow':
        return task.awaitsSuccessor ? this.#followSuccessor(signal) : this.#follow();
      case 'catch-up':
        return this.#catchUp(task.term, signal);
      case 'take-over':
        return this.#takeOver(task.term, signal);
      case 'quiesce':
        return this.#quiesce(task.deadlineMs, signal);
      case 'transfer-leadership':
        return this.#transfer(task.target);
      case 'resume':
        return this.#resume(signal);
      case 'kill-server':
        return this.#killServer();
      case 'rebuild':
        return this.#parts.server.rebuild();
      default:
        return assertNever(task);
    }
  }

  /** Closes every connection that the tasks have opened to the server. */
  disconnect(): void {
    this.#eventManager?.stop();
    this.#server.disconnect();
  }

  async #cutBinlog(): Promise<void> {
    const { ledger, raft, logger, cutBinlog } = this.#parts;
    await ledger.caughtUpTo(raft.status.commitIndex);
    try {
      const cut = await cutBinlog((gtid) => ledger.hasTransaction(gtid));
      if (cut.length > 0)
        logger.warn('binlog-cut', { transactions: cut.length, gtids: cut.slice(0, 20) });
    } catch (thrown) {
      if (codeOf(thrown) === 'BINLOG_UNDECIDABLE' && thrown instanceof Error) {
        this.feedErrant(thrown.message);
      }
      throw thrown;
    }
  }

  async #startServer(signal: AbortSignal): Promise<void> {
    await this.#startProcess();
    signal.throwIfAborted();
    const admin = await this.#parts.connectAdmin();
    if (signal.aborted) admin.close();
    signal.throwIfAborted();
    this.#server.connected(admin);
    const { executed, errant, vanished } = await this.#server.findErrant();
    this.#mustBeFine({ errant: '', vanished: vanished.toString() });
    if (!errant.isEmpty) await this.#settleErrant(executed, errant, signal);
    if (this.#parts.copies !== undefined) await this.#checkOrigin(executed);
    this.#mustBeFine({ errant: '', vanished: '', purged: this.#server.purgedOf(executed) });
    const recovered = await this.#fillGaps(executed);
    await this.#attachIntake(recovered);
    await this.#server.reportApplied(recovered);
  }

  /**
   * Restores the GTIDs that only the binlog recorded before the cut. Otherwise the server would
   * apply those statements out of order: `DROP TABLE IF EXISTS t` after `CREATE TABLE t`. Returns
   * the new `gtid_executed`.
   */
  async #fillGaps(executed: GtidSet): Promise<GtidSet> {
    const { ledger, logger } = this.#parts;
    const admin = this.#server.running;
    // A snapshot of a primary has no binlog either, so it can have the gaps of that server.
    const writer = (await this.#isFreshCopy()) ? null : await admin.serverUuid();
    const { unrecorded, unexplained } = await ledger.gapsIn(executed, writer);
    if (unexplained !== null) {
      const gtid = formatGtid(unexplained);
      await this.#refuseData(`it lacks ${gtid}, and has later transactions of the log`);
    }
    if (unrecorded.isEmpty) return executed;
    await admin.markExecuted(unrecorded.toString());
    logger.info('gtids-restored', { gtids: unrecorded.toString() });
    return (await this.#server.findErrant()).executed;
  }

  /** An operator may restore a data directory with an old rebuild mark while this node runs. */
  async #startProcess(): Promise<void> {
    try {
      await this.#parts.server.start();
    } catch (thrown) {
      if (codeOf(thrown) === 'MYSQL_SERVER_CONDEMNED') {
        const reason = messageOf(thrown);
        this.#events.feed({ kind: 'mark-written', reason, gtids: '', isFound: true });
      }
      throw thrown;
    }
  }

  /**
   * Decides whether GTIDs that the local log lacks are really errant. The server was only sent
   * committed transactions, but a restarted node may not know that yet: its commit index starts
   * low, and entries that were not on its disk must be sent again. So it first catches up with the
   * leader's read index.
   */
  async #settleErrant(executed: GtidSet, unknown: GtidSet, signal: AbortSignal): Promise<void> {
    const { ledger, logger } = this.#parts;
    logger.warn('errant-unsettled', { gtids: unknown.toString() });
    await ledger.caughtUpTo(await this.#readIndexOfLeader(signal), { signal });
    this.#mustBeFine({ errant: ledger.errantOf(executed).toString(), vanished: '' });
  }

  /** Aborts the start if the data must be rebuilt, before anything is applied to it. */
  #mustBeFine(executed: Omit<Parameters<typeof classifyExecuted>[0], 'unacked'>): void {
    const trust = classifyExecuted({ unacked: '', ...executed });
    if (trust.kind === 'fine') return;
    this.feedTrust(trust);
    throw new RoleTaskError('MYSQL_ERRANT_GTID', trust.reason);
  }

  /** Refuses a copy that lacks the GTIDs of its snapshot, because it would apply them again. */
  async #checkOrigin(executed: GtidSet): Promise<void> {
    const origin = await this.#parts.copies?.origin();
    if (!origin) return;
    const missing = GtidSet.parse(origin.gtids).subtract(executed);
    if (missing.isEmpty) return;
    await this.#refuseData(
      `its data is from the snapshot of log index ${origin.index}, and lacks ${missing}`,
    );
  }

  /** Ends a start on data that lacks GTIDs. The snapshot that it came from may be to blame. */
  async #refuseData(reason: string): Promise<never> {
    this.feedErrant(reason, { isInCopies: await this.#isFreshCopy() });
    throw new RoleTaskError('MYSQL_GTID_GAP', reason);
  }

  /** The data is from a snapshot, and has never caught up with the log. */
  async #isFreshCopy(): Promise<boolean> {
    const { server, copies } = this.#parts;
    return Boolean(await copies?.origin()) && (await server.replay())?.isComplete !== true;
  }

  /** Retries until a leader answers or the task is cancelled. */
  async #readIndexOfLeader(signal: AbortSignal): Promise<LogIndex> {
    const { raft, clock } = this.#parts;
    for (;;) {
      signal.throwIfAborted();
      try {
        return await raft.readIndexOfLeader();
      } catch (thrown) {
        if (codeOf(thrown) !== 'RAFT_NOT_LEADER') throw thrown;
      }
      await clock.delay(leaderPollMs, { signal });
    }
  }

  /**
   * Attached on replicas too: a server whose only semisync replica never acks cannot commit a write
   * of its own, whoever lifts its read-only setting.
   */
  async #attachIntake(executed: GtidSet): Promise<void> {
    const intake = this.#parts.createIntake();
    this.#server.attaching(intake);
    intake.onLost((reason) => this.#events.report({ kind: 'unsafe', reason }));
    intake.onErrant((gtid) => void this.#onErrantWrite(gtid));
    intake.onReused((gtid) => this.feedTrust(classifyReused(formatGtid(gtid))));
    await intake.attach(executed);
  }

  async #onErrantWrite(gtid: Gtid): Promise<void> {
    const isLogged = this.#parts.ledger.hasTransaction(gtid);
    const fate = isLogged ? 'in-the-log' : await this.#fateOf(gtid);
    this.feedTrust(classifyErrantWrite(formatGtid(gtid), fate));
  }

  async #fateOf(gtid: Gtid): Promise<WriteFate> {
    try {
      const admin = this.#server.running;
      // The restart that may follow erases the evidence of earlier writes without a GTID.
      const doubt = await admin.unloggedWriteDoubt().catch(() => null);
      if (doubt !== null) this.#events.report({ kind: 'doubtful-data', reason: doubt });
      const bypasses = await admin.bypasses();
      const executed = GtidSet.parse(await admin.executedGtids());
      return { kind: 'known', isExecuted: executed.has(gtid), ...bypasses };
    } catch (thrown) {
      return { kind: 'unknown', reason: messageOf(thrown) };
    }
  }

  /** Reports a server that cannot be trusted to the reaction policy. */
  feedTrust(trust: Trust): void {
    if (trust.kind === 'restart') this.#events.report({ kind: 'unsafe', reason: trust.reason });
    else if (trust.kind === 'rebuild') this.feedErrant(trust.reason, trust);
  }

  /** Reports that the server's data differs from the log, and must be rebuilt. */
  feedErrant(reason: string, more: Partial<RebuildCause> = {}): void {
    this.#events.report({ kind: 'wrong-data', ...rebuildCauseOf({ gtids: '', ...more, reason }) });
  }

  /** Reports that the rebuild mark is on disk. */
  feedMarkWritten({ reason, gtids }: RebuildCause): void {
    this.#events.feed({ kind: 'mark-written', reason, gtids });
  }

  /** Clients would wait for this server if leadership came back, so it then follows at once. */
  async #followSuccessor(signal: AbortSignal): Promise<void> {
    await untilFirstCommit(this.#parts, ({ role }) => signal.aborted || role === 'leader');
    signal.throwIfAborted();
    await this.#follow();
  }

  async #follow(): Promise<void> {
    const admin = this.#server.running;
    void this.#newEventManager()?.prepare();
    await admin.setFlush('replica');
    await admin.setEventScheduler(false);
    await this.#server.follow(admin, this.#options.source);
    // The first login after a failover would wait for this key. If this fails, that login reads it.
    admin.accountReader.readPasswordKey().catch(endOnAssertion);
  }

  async #catchUp(term: number, signal: AbortSignal): Promise<void> {
    const { raft, gate } = this.#parts;
    const readyIndex = raft.status.leaderReadyIndex;
    if (readyIndex === null || raft.status.term !== term) {
      throw new RoleTaskError('MYSQL_FENCED', `leadership of term ${term} ended`);
    }
    // A reader may block the applier: even an idle transaction holds metadata locks that DDL needs.
    const readersGone = gate.endLocalReadOnlySessions();
    // A primary needs every entry of this term, not only the no-op. An operator's decision about a
    // stuck transaction may be appended meanwhile.
    let lastIndex: LogIndex;
    do {
      lastIndex = raft.status.lastIndex;
      await this.#applyUpTo(lastIndex, signal);
      await readersGone;
      await this.#parts.beforeServing?.(signal);
      await this.#untilNoTransfer(signal);
      signal.throwIfAborted();
    } while (raft.status.lastIndex > lastIndex);
  }

  /** Raft refuses proposals during a transfer of its own, so the first commit would be fenced. */
  async #untilNoTransfer(signal: AbortSignal): Promise<void> {
    const { clock, raft } = this.#parts;
    while (raft.status.isTransferring) await clock.delay(leaderPollMs, { signal });
  }

  async #applyUpTo(index: LogIndex, signal: AbortSignal): Promise<void> {
    const { ledger } = this.#parts;
    await ledger.caughtUpTo(index, { signal });
    const wanted = ledger.committed.toString();
    for (;;) {
      try {
        if (await this.#server.running.waitForExecuted(wanted, catchUpSliceMs)) return;
        signal.throwIfAborted();
        await this.#killBlockingSessions();
      } catch (thrown) {
        // A late answer on a busy host must not cost the next server. The monitor reports a hang.
        if (signal.aborted || codeOf(thrown) !== 'MYSQL_STATEMENT_TIMEOUT') throw thrown;
      }
    }
  }

  /** Kills blocking sessions that bypassed the proxy, such as a backup on the server's socket. */
  async #killBlockingSessions(): Promise<void> {
    const admin = this.#server.running;
    // The next attempt follows shortly, and a failure of this task would restart the server.
    const sessions = await admin.blockingSessions().catch(() => []);
    if (sessions.length === 0) return;
    this.#parts.logger.warn('sessions-in-the-way-ended', { why: 'promotion', sessions });
    await admin.killConnections(sessions.map(({ connectionId }) => connectionId));
  }

  async #takeOver(term: number, signal: AbortSignal): Promise<void> {
    const admin = this.#server.running;
    const intake = this.#server.intake;
    if (intake === null) throw new RoleTaskError('MYSQL_NOT_RUNNING', 'no dump is attached');
    await Promise.all([
      this.#parts.gate.endLocalReadOnlySessions(),
      this.#server.stopFollowing(admin),
    ]);
    const [{ executed, errant }] = await Promise.all([
      this.#server.findErrant(),
      admin.setFlush('primary'),
    ]);
    const missing = this.#parts.ledger.committed.subtract(executed);
    const trust = classifyGtidDifference({
      errant: errant.toString(),
      missing: missing.toString(),
    });
    if (trust.kind !== 'fine') throw new RoleTaskError('MYSQL_GTID_GAP', trust.reason);
    // Raft hands leadership to a better replica until it learns that this one has caught up.
    await this.#server.reportApplied(executed);
    const faults = await admin.semisyncFaults();
    if (faults.length > 0) throw new RoleTaskError('MYSQL_SEMISYNC_OFF', faults.join('; '));
    await this.#untilNoTransfer(signal);
    signal.throwIfAborted();
    if (!intake.beginProposing(term)) {
      throw new RoleTaskError(
        'MYSQL_FENCED',
        'its MySQL wrote a transaction, or its binlog stream was interrupted, before the promotion',
      );
    }
    await admin.setWritable(true, { timeoutMs: writableTimeoutMs });
    if (!signal.aborted) await this.#eventManager?.start();
    await admin.setEventScheduler(true);
  }

  #newEventManager(): ScheduledEvents | undefined {
    this.#eventManager?.stop();
    this.#eventManager = this.#parts.createEventManager?.();
    return this.#eventManager;
  }

  async #quiesce(deadlineMs: number, signal: AbortSignal): Promise<void> {
    const { gate, clock } = this.#parts;
    const admin = this.#server.running;
    const held = await gate.holdStatements({ deadlineMs, waitsFirst: true });
    const endsMs = clock.monotonicMs() + deadlineMs;
    if (held.kind === 'blocked') {
      const who = held.sessions
        .slice(0, 5)
        .map(
          (session) =>
            `${session.user}@${session.peer} (${Math.round(session.inTransactionMs)} ms)`,
        );
      const reason = `${held.sessions.length} session(s) stayed in a transaction: ${who.join(', ')}`;
      throw new RoleTaskError('MYSQL_TRANSFER_BLOCKED', reason);
    }
    signal.throwIfAborted();
    this.#eventManager?.stop();
    await admin.setEventScheduler(false);
    await admin.setWritable(false, { timeoutMs: deadlineMs });
    while (this.#server.unackedCount > 0) {
      signal.throwIfAborted();
      if (clock.monotonicMs() > endsMs) {
        throw new RoleTaskError(
          'MYSQL_TRANSFER_BLOCKED',
          `${this.#server.unackedCount} transactions wait for a quorum`,
        );
      }
      await clock.delay(unackedPollMs);
    }
  }

  async #transfer(target: string | null): Promise<void> {
    const { raft } = this.#parts;
    const peer = raft.status.peers.find(({ id }) => id === target);
    if (target !== null && peer === undefined) {
      throw new RoleTaskError(
        'MYSQL_TRANSFER_BLOCKED',
        `${target} is not a member of this cluster`,
      );
    }
    await raft.transferLeadership(peer?.id ?? null);
  }

  async #resume(signal: AbortSignal): Promise<void> {
    const admin = this.#server.running;
    await admin.setWritable(true, { timeoutMs: writableTimeoutMs });
    signal.throwIfAborted();
    await this.#newEventManager()?.start();
    await admin.setEventScheduler(true);
  }

  async #killServer(): Promise<void> {
    this.disconnect();
    await this.#parts.server.kill();
  }
}
