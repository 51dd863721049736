import { messageOf } from '../../../base/errors.ts';
import { RepeatedCheck } from '../../../base/failing-checks.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import { type ScheduledTask, schedule } from '../../../base/scheduler.ts';
import { withinDeadline } from '../../../base/within-deadline.ts';
import { logIndex } from '../../../raft/core/types.ts';
import type { TableName } from '../../formats/sql/table-sql.ts';
import type { RoleState } from '../../replication/role/core/role-types.ts';
import type { CheckTicket, CompareAnswers, CompareRequest } from '../compare/compare-protocol.ts';
import { CompareError } from '../repair/compare-error.ts';
import { hasPrimaryData } from '../repair/core/primary-roles.ts';
import { mayReseed } from '../repair/core/verdict.ts';
import { mayHaveChanged } from './changed-objects.ts';
import { retriedRowsOf } from './core/retried-rows.ts';
import { withNewDisputes } from './disputes.ts';
import { GuessCheck } from './guess-check.ts';
import { HandOverCheck, urgencyMs } from './hand-over-check.ts';
import { OwnDifferences } from './own-differences.ts';
import { RedoFlusher } from './redo-flusher.ts';
import { StatementLog } from './statement-log.ts';
import { TakeOvers } from './take-overs.ts';
import type { VerificationParts } from './verification-parts.ts';
import { type Transition, wholeIndexOf } from './verification-record.ts';
import type { VerificationState } from './verification-state.ts';
import type { VerificationFinding, VerificationStatus } from './verification-status.ts';
import { hasPassed } from './verified-state.ts';
import { Verifier } from './verifier.ts';

/** Progress that a crash loses is only verified again. */
const saveMs = 10_000;
/** How long the request `prepare` waits for the applier. */
const applyMs = 500;

/** Runs this node's side of verifying DDL and account statements, as a primary or as a replica. */
export class Verification {
  readonly differences: OwnDifferences;
  readonly guesses: GuessCheck;
  readonly handOver: HandOverCheck;
  readonly #check: RepeatedCheck;
  readonly #parts: VerificationParts;
  readonly #saved: VerificationState;
  readonly #statements: StatementLog;
  readonly #flusher: RedoFlusher;
  readonly #takeOvers: TakeOvers;
  readonly #closing = new AbortController();
  #primary: { verifier: Verifier | null; readonly stop: AbortController } | null = null;
  /** The reason for a doubt that waits until an operator has decided a difference. */
  #pendingDoubt: string | null = null;
  /** The primary that has last verified this replica. */
  #verifiedBy: string | null = null;
  #state: RoleState['kind'] = 'undecided';
  #stateSinceMs = 0;
  /** The log index of the snapshot that the data began from. */
  #originIndex = 0;
  #savedMs = Number.NEGATIVE_INFINITY;
  #task: ScheduledTask | null = null;
  #isOpen = false;

  constructor(parts: VerificationParts) {
    this.#parts = parts;
    this.#check = new RepeatedCheck('the verification of statements', saveMs, parts);
    this.#saved = parts.saved;
    this.#statements = new StatementLog({ log: parts.raft, clock: parts.clock }, 0);
    this.differences = new OwnDifferences(parts);
    this.#flusher = new RedoFlusher(parts);
    this.handOver = new HandOverCheck(parts, () => this.status);
    this.#takeOvers = new TakeOvers(parts, {
      status: () => this.status,
      isOwing: (index) =>
        this.#primary !== null && (this.#primary.verifier?.isOwing(index) ?? true),
      apply: (transition) => this.#apply(transition),
    });
    this.guesses = new GuessCheck({
      ...parts,
      save: () => this.#save(),
      escalate: (index, table) => this.compareRetried(index, [table]),
      signal: this.#closing.signal,
    });
  }

  get status(): VerificationStatus {
    const nowMs = this.#parts.clock.monotonicMs();
    const verifier = this.#primary?.verifier;
    const { runs, index } = this.#statements;
    const open = verifier?.openOn() ?? this.#saved.record.open;
    // Entries that are not read yet may be statements.
    const unread = Number(index < this.#parts.ledger.ledgerIndex);
    return {
      verifiedIndex: this.#saved.record.verifiedIndex,
      unverifiedStatements: runs.reduce((sum, { count }) => sum + count, unread + open.length),
      unverifiedSeconds: Math.floor((nowMs - (runs[0]?.seenMs ?? nowMs)) / 1000),
      reseed: this.#saved.record.reseed,
      pausedBecause: verifier?.pausedBecause ?? null,
      progress: verifier?.progress ?? null,
      findings: [...(verifier?.findings ?? []), ...this.#doubtFindings()],
      disputes: this.#saved.record.disputes,
      retried: this.#saved.record.retried,
      guessed: this.#saved.record.guessed,
      doubt: this.#saved.record.doubt,
      differsIn: this.#saved.record.differsIn,
      open,
      ledUpTo: this.#primary === null ? this.#saved.record.ledUpTo : null,
      inherited: this.#saved.record.inherited,
    };
  }

  get ticket(): CheckTicket {
    const { doubt, differsIn } = this.#saved.record;
    return { stateSinceMs: this.#stateSinceMs, doubtId: doubt?.id ?? 0, differsIn };
  }

  /** The log index of the first statement that is not verified on this node. */
  get firstUnverified(): number | null {
    return this.#statements.runs[0]?.first ?? null;
  }

  /** No later entry of the ledger is a statement. */
  get newestStatement(): number {
    const { ledgerIndex } = this.#parts.ledger;
    return this.#statements.index < ledgerIndex ? ledgerIndex : this.#statements.newest;
  }

  /** Must be called before the bridge is opened. */
  async open(): Promise<void> {
    const { bridge, ledger, raft } = this.#parts;
    await this.#saved.load(raft.status.lastIndex);
    this.#saved.apply({ kind: 'demoted', lastIndex: raft.status.lastIndex });
    this.#statements.beginAfter(this.#saved.record.verifiedIndex);
    ledger.onEntries((entries) => {
      const before = this.#statements.runs.at(-1);
      this.#statements.take(entries);
      if (this.#statements.runs.at(-1) !== before) this.flush();
    });
    bridge.onState(({ kind }) => this.#onState(kind));
    this.#isOpen = true;
    this.guesses.open(raft.status.lastIndex);
    await this.#save();
    if (this.#closing.signal.aborted) return;
    this.#task = schedule(this.#parts, 'verification', {
      run: () => this.#attempt(),
      isUrgent: () => this.#hasWork() || this.differences.isKnownToDiffer,
    });
  }

  async close(): Promise<void> {
    this.#closing.abort(new Error('this node is stopping'));
    this.#primary?.stop.abort(this.#closing.signal.reason);
    this.#flusher.disconnect();
    await this.#task?.stop();
    await this.guesses.closed();
    if (this.#isOpen) await this.#save();
  }

  /** See the request `prepare`. Rejects with CompareError. */
  async prepare({ index }: CompareRequest<'prepare'>['with']): Promise<CompareAnswers['prepare']> {
    const { bridge, clock, ledger, raft } = this.#parts;
    const { replica } = bridge;
    if (replica === null)
      throw new CompareError('moment', `${raft.status.id} is not a replica now`);
    const { signal } = this.#closing;
    const logged = ledger.caughtUpTo(logIndex(index), { signal }).catch(endOnAssertion);
    await withinDeadline(logged, applyMs, clock);
    const isApplied =
      ledger.ledgerIndex >= index &&
      (await replica.admin.waitForApplied(ledger.committed.toString(), applyMs).catch(() => false));
    const verification = this.status;
    // The statements come first, because a node takes part in one comparison at a time.
    if (hasPassed(verification, index)) this.guesses.hurry(urgencyMs);
    return { isApplied, verification };
  }

  /** See the request `disputed`. */
  async disputed(request: CompareRequest<'disputed'>['with']): Promise<void> {
    const disputes = withNewDisputes(this.#saved.record.disputes, request.disputes);
    this.#apply({ kind: 'disputes-ruled', disputes });
    this.recheck();
    await this.#save();
  }

  /**
   * The transaction at `index` may have left this server different. All rows of its tables are
   * compared with the other nodes as soon as possible; null stands for all tables. The request is
   * on disk when the promise settles, unless the disk fails. Never rejects.
   */
  async compareRetried(index: number, tables: readonly TableName[] | null): Promise<void> {
    this.#apply({ kind: 'retried', rows: retriedRowsOf(index, tables) });
    await this.#save();
  }

  /**
   * Has all data of this server compared with the other nodes, which are preferred as primary and
   * donor until then. The request is on disk when the promise settles, unless the disk fails. Never
   * rejects.
   */
  async compareAll(reason: string): Promise<void> {
    this.#parts.logger.warn('data-in-doubt', { reason });
    this.#pendingDoubt = reason;
    await this.#recordDoubt();
  }

  /** It uses the statements in memory, because the log may be compacted during a comparison. */
  async changed(request: CompareRequest<'changed'>['with']): Promise<CompareAnswers['changed']> {
    const { ledger, raft } = this.#parts;
    const { signal } = this.#closing;
    await ledger.caughtUpTo(raft.status.commitIndex, { signal });
    await this.#statements.readUpTo(ledger.ledgerIndex, signal);
    const runs = this.#statements.runsAfter(request.after);
    return { objects: request.objects.filter((object) => mayHaveChanged(runs, object)) };
  }

  async #recordDoubt(): Promise<void> {
    const reason = this.#pendingDoubt;
    if (reason === null) return;
    const { disputes, doubt } = this.#saved.record;
    // A doubt would move leadership, and so decide a difference that is the operator's to decide.
    if (doubt === null && this.#primary !== null && !mayReseed(disputes)) return;
    this.#pendingDoubt = null;
    this.#apply({ kind: 'doubted', reason, wallMs: this.#parts.clock.wallMs() });
    await this.#save();
  }

  /** An operator has had replicas repaired, so the disputed objects are compared again soon. */
  recheck(): void {
    this.#primary?.verifier?.recheck();
  }

  /** See `RedoFlusher.request`. */
  flush(): void {
    if (!this.#closing.signal.aborted) this.#flusher.request();
  }

  /** This server has refused a transaction, so the primary's result may be the only one. */
  askPrimaryToFlush(): void {
    const { nodes, raft } = this.#parts;
    const leader = nodes(this.#closing.signal).find(({ id }) => id === raft.status.leaderId);
    // If the request is lost, InnoDB flushes within a second anyway.
    leader?.ask('flush', {}).catch(endOnAssertion);
  }

  /** The primary has found this server equal to its own. Rejects with CompareError. */
  verified(request: CompareRequest<'verified'>['with']): void {
    const { primary, after: from, upTo, retriedUpTo = 0, doubtId, hasDisputes, open } = request;
    this.#expectReplicaOf(primary);
    this.#leaveFormerPrimary();
    if (from > this.#saved.record.verifiedIndex) {
      throw new CompareError('moment', `the data of ${this.#parts.raft.status.id} is new`);
    }
    this.#verifiedBy = primary;
    this.#apply({ kind: 'postponed', after: open?.after ?? null, open: open?.objects ?? [] });
    this.#apply({ kind: 'verified', upTo });
    this.#apply({ kind: 'found-equal', retriedUpTo, doubtId });
    if (hasDisputes === true) this.#apply({ kind: 'disputes-passed-on' });
    this.#savedMs = Number.NEGATIVE_INFINITY;
  }

  /** An operator's check has found all data equal on all servers, so no backlog is left. */
  async checked({ upTo, ticket }: CompareRequest<'checked'>['with']): Promise<void> {
    // The server may have lost or replaced the data that was compared.
    if (ticket.stateSinceMs !== this.#stateSinceMs) return;
    this.#apply({ kind: 'found-equal', retriedUpTo: upTo, doubtId: ticket.doubtId });
    this.#apply({ kind: 'differences-gone', names: ticket.differsIn });
    if (wholeIndexOf(this.#saved.record) <= upTo) {
      // A table that was renamed during the check may have escaped it.
      const rowsReadUpTo = this.#statements.index;
      this.#apply({ kind: 'all-verified', upTo });
      this.#primary?.stop.abort(new Error('all data was compared'));
      this.#primary &&= {
        verifier: new Verifier(this.#parts, this.#statements, rowsReadUpTo),
        stop: new AbortController(),
      };
    }
    this.recheck();
    await this.#save();
  }

  /** A single server keeps its doubt in silence, until it can be compared with a second one. */
  #doubtFindings(): readonly VerificationFinding[] {
    const { doubt } = this.#saved.record;
    const isAlone = this.#parts.raft.status.peers.every(({ kind }) => kind === 'witness');
    if (doubt === null || isAlone) return [];
    const text = `${doubt.reason}. It keeps serving while the primary compares all data`;
    return [{ code: 'not-compared', text }];
  }

  #expectReplicaOf(primary: string): void {
    const { id, leaderId } = this.#parts.raft.status;
    if (this.#state === 'replica' && leaderId === primary) return;
    throw new CompareError('moment', `${id} is not a replica of ${primary} now`);
  }

  /** Only the primary that has left objects open knows them, so the next one begins before them. */
  #leaveFormerPrimary(): void {
    const { id, leaderId } = this.#parts.raft.status;
    if ([null, id, this.#verifiedBy].includes(leaderId) || this.#verifiedBy === null) return;
    this.#verifiedBy = null;
    this.#apply({ kind: 'fell-back', to: Infinity });
  }

  /** The mark of a primary is written before its first statement can commit. */
  #takeOver(): void {
    const isUnverified = this.status.unverifiedStatements > 0;
    this.#verifiedBy = null;
    this.#apply({ kind: 'fell-back', to: Infinity });
    const stretch = {
      after: this.#saved.record.verifiedIndex,
      upTo: this.#parts.ledger.ledgerIndex,
    };
    this.#apply({ kind: 'taking-over', unverified: isUnverified ? stretch : null });
    void this.#save();
  }

  #onState(state: RoleState['kind']): void {
    const { bridge, copies, raft } = this.#parts;
    const before = this.#state;
    this.#state = state;
    this.#stateSinceMs = this.#parts.clock.wallMs();
    if (state === 'starting') {
      void copies.origin().then((found) => {
        this.#originIndex = found?.index ?? 0;
      });
    }
    if (before === 'starting' && state === 'joining') {
      const { appliedIndex } = bridge.status;
      this.#apply({ kind: 'server-started', appliedIndex, originIndex: this.#originIndex });
      this.#savedMs = Number.NEGATIVE_INFINITY;
    }
    if (before === 'rebuilding' && state === 'undecided') {
      this.#apply({ kind: 'data-replaced' });
      this.#takeOvers.copied();
    }
    this.#takeOvers.rest();
    if (state === 'taking-over') this.#takeOver();
    else if (hasPrimaryData(state)) {
      this.#apply({ kind: 'promoted' });
      this.#primary ??= { verifier: null, stop: new AbortController() };
    } else {
      this.#primary?.stop.abort(new Error('this node is no longer the primary'));
      this.#primary = null;
      this.#flusher.disconnect();
      if (before === 'taking-over' || hasPrimaryData(before))
        this.#apply({ kind: 'demoted', lastIndex: raft.status.lastIndex });
      void this.#recordDoubt();
    }
  }

  #hasWork(): boolean {
    const isBehind = this.#statements.index < this.#parts.ledger.ledgerIndex;
    return isBehind || this.#statements.runs.length > 0 || this.handOver.successor !== null;
  }

  async #attempt(): Promise<void> {
    const { clock, logger } = this.#parts;
    const { signal } = this.#closing;
    const primary = this.#primary;
    try {
      await this.#check.run(() => this.#poll());
    } catch (thrown) {
      endOnAssertion(thrown);
      if (signal.aborted || primary !== this.#primary) return;
      logger.warn('verification-failed', { reason: messageOf(thrown) });
      await clock.delay(saveMs / 2, { signal }).catch(() => undefined);
    }
  }

  async #poll(): Promise<void> {
    const { bridge, clock, ledger, raft } = this.#parts;
    if (raft.status.isRemoved) return;
    await this.differences.poll();
    this.#leaveFormerPrimary();
    if (this.#pendingDoubt !== null) await this.#recordDoubt();
    const committed = Math.min(ledger.ledgerIndex, raft.status.commitIndex);
    await this.#statements.readUpTo(committed, this.#closing.signal);
    if (this.#state === 'replica' || this.#state === 'primary') {
      // Row events need no verification, so everything before the next statement is verified.
      const next = this.#statements.runs[0]?.first ?? this.#statements.index + 1;
      this.#apply({ kind: 'verified', upTo: Math.min(next - 1, bridge.status.appliedIndex) });
    }
    const hasChanged = this.handOver.successor === null && (await this.#takeOvers.poll());
    if (hasChanged || clock.monotonicMs() - this.#savedMs >= saveMs) await this.#save();
    const primary = this.#primary;
    const { successor } = this.handOver;
    if (primary === null || (this.#state !== 'primary' && successor === null)) return;
    primary.verifier ??= new Verifier(this.#parts, this.#statements);
    const [oldest] = this.#statements.runs;
    await primary.verifier.poll(successor, primary.stop.signal);
    // After a crash, a statement that counts as unverified can keep this server from a repair.
    if (this.#statements.runs[0] !== oldest) this.#savedMs = Number.NEGATIVE_INFINITY;
  }

  #apply(transition: Transition): void {
    const before = this.#saved.record;
    this.#saved.apply(transition);
    const { verifiedIndex, differsIn } = this.#saved.record;
    if (verifiedIndex !== before.verifiedIndex) this.#statements.beginAfter(verifiedIndex);
    if (differsIn !== before.differsIn) this.differences.reconsider();
  }

  async #save(): Promise<void> {
    const { clock, logger } = this.#parts;
    this.#savedMs = clock.monotonicMs();
    await this.#saved
      .save()
      .catch((thrown: unknown) =>
        logger.warn('verification-failed', { reason: messageOf(thrown) }),
      );
  }
}
