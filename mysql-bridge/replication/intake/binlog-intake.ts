import { assert } from '../../../base/assert.ts';
import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf } from '../../../base/errors.ts';
import type { Logger } from '../../../base/logger.ts';
import { type LogIndex, type Term, term as termOf } from '../../../raft/core/types.ts';
import type { ProposalReceipt, Raft, RaftStatus } from '../../../raft/raft-api.ts';
import type {
  AssemblerEffect,
  PayloadEffect,
  TransactionReceivedEffect,
} from '../../formats/binlog/assembler-effects.ts';
import type { EntryPayload } from '../../formats/binlog/entry-payload.ts';
import type { Gtid } from '../../formats/binlog/gtid.ts';
import { GtidSet } from '../../formats/binlog/gtid-set.ts';
import type { BinlogPosition } from '../../formats/binlog/position.ts';
import { TransactionAssembler } from '../../formats/binlog/transaction-assembler.ts';
import type { PacketPiece } from '../../formats/protocol/packet-piece.ts';
import { DumpClient, type DumpOptions } from '../../server/client/dump-client.ts';
import type { InternalAccount } from '../../server/mysql-server.ts';
import { AckQueue } from '../semisync/ack-queue.ts';
import type { BinlogWriteBack } from './binlog-write-back.ts';
import type { IntakeTimings } from './commit-timings.ts';
import { Gathering } from './gathering.ts';
import type { Intake } from './intake.ts';
import type { IntakeReview, Rejection } from './intake-review.ts';
import { ProposalOutbox, type ProposedTransaction } from './proposal-outbox.ts';
import { ReviewedTransaction, type VerdictListeners } from './reviewed-transaction.ts';
import { UnackedTransactions } from './unacked-transactions.ts';

export interface BinlogIntakeOptions {
  readonly socketPath: string;
  readonly account: InternalAccount;
  /** These two must differ from the id and the UUID of every server. */
  readonly serverId: number;
  readonly replicaUuid: string;
  readonly raft: Pick<
    Raft,
    'propose' | 'onChange' | 'onProgress' | 'onCommit' | 'status' | 'progress'
  >;
  /** Whether the committed log holds this transaction. */
  readonly isLogged: (gtid: Gtid) => boolean;
  readonly clock: Clock;
  readonly logger: Logger;
  /** `DumpClient.open`, unless a test has a dump of its own. */
  readonly openDump?: (options: DumpOptions) => Promise<Dump>;
  /** Event bytes per entry; see `TransactionAssembler`. */
  readonly fragmentBytesMax?: number;
  readonly timings?: IntakeTimings;
  readonly commitRounds?: IntakeRounds;
  readonly flow?: IntakeFlow;
  /** Without it every transaction is proposed as it is. The intake closes it. */
  readonly review?: IntakeReview | undefined;
  /** Is awaited before the server is given up, which rolls the statement back. Never rejects. */
  readonly onRejected?: (rejection: Rejection) => Promise<void>;
  readonly writeBack?: Pick<BinlogWriteBack, 'acked'>;
  /** Gets each transaction of a primary before it is acknowledged. */
  readonly onTransaction?: (transaction: ReceivedTransaction) => void;
  /** Gets the connection that has written while the server was a replica. */
  readonly onErrantWriter?: (connectionId: number) => void;
}

export interface ReceivedTransaction {
  readonly gtid: Gtid;
  readonly connectionId: number;
  /** The payload of its first entry. */
  readonly firstPayload: Uint8Array;
}

/** Lets linearizable reads use a commit as the confirmation of leadership. */
export interface IntakeRounds {
  /** Calls `propose`, and returns its result. */
  propose(propose: () => ProposalReceipt): ProposalReceipt;
  /** Reports the leader's commit index, before the acks for it are sent. */
  committed(commitIndex: LogIndex, term: Term): void;
  /** Reports the newest transaction that an ack covers, before that ack is sent. */
  acking?(gtid: Gtid): void;
}

/** Flow control, which can make a transaction wait before it is proposed. */
export interface IntakeFlow {
  /**
   * Gets the first payload of each transaction. Returns null if it need not wait, or else a
   * function that says whether its turn has come. After a no, `wake` is called when it may have.
   */
  hold(payload: EntryPayload, wake: () => void): (() => boolean) | null;
  /** When the latest wait ended, on the monotonic clock. */
  readonly delayedUntilMs: number;
}

/** The part of a dump client that an intake uses. */
export type Dump = Pick<
  DumpClient,
  'start' | 'isPaused' | 'pause' | 'resume' | 'sendAck' | 'close'
>;

/** The dump is paused while the outbox holds more than this. */
const outboxBytesMax = 8 * 1024 * 1024;
/** A proposal of this size gains nothing by waiting for more transactions. */
const gatheredBytesMax = 64 * 1024;
const heartbeatPeriodMs = 1000;
const loginTimeoutMs = scaledDeadline(5000);

type Mode =
  /** The server is a replica: what arrives is an errant write, which gets no ack. */
  | { readonly kind: 'guard' }
  | {
      readonly kind: 'propose';
      readonly outbox: ProposalOutbox;
      readonly acks: AckQueue;
      readonly term: number;
    }
  /**
   * Leadership ended with commits waiting: nothing is proposed or acked any more on this
   * connection.
   */
  | { readonly kind: 'shut' };

/**
 * Acts as the only semisync replica of one mysqld process. It receives the binlog, proposes each
 * transaction to Raft, and acks a position when everything up to it is committed. It stays attached
 * to a replica too, and sends no acks there, so that an errant write cannot commit.
 */
export class BinlogIntake implements Intake {
  hasCompleted = false;
  readonly #options: BinlogIntakeOptions;
  readonly #assembler: TransactionAssembler;
  #client: Dump | null = null;
  #mode: Mode = { kind: 'guard' };
  #formatDescription: Uint8Array | null = null;
  #isClosed = false;
  #hasErrantWrite = false;
  #subscriptions: readonly (() => void)[] = [];
  #onLost: (reason: string) => void = () => undefined;
  #onErrant: (gtid: Gtid) => void = () => undefined;
  #onReused: (gtid: Gtid) => void = () => undefined;
  /** The GTIDs proposed on this connection, committed or not. */
  readonly #proposedGtids = new GtidSet();
  #receivedEnd: BinlogPosition | null = null;
  readonly #unacked = new UnackedTransactions();
  readonly #gathering = new Gathering();
  #firstPayload: Uint8Array = new Uint8Array(0);
  /** The current transaction, unless it has passed the review at once. */
  #reviewed: ReviewedTransaction | null = null;
  #isHoldingAcks = false;
  /** The newest ack that `holdAcks` has withheld. It covers all earlier ones. */
  #heldAck: BinlogPosition | null = null;
  readonly #wake = (): void => this.#flush();
  readonly #verdictListeners: VerdictListeners = {
    wake: this.#wake,
    complete: () => {
      this.hasCompleted = true;
    },
    reject: (rejection) => void this.#rollBack(rejection),
  };

  constructor(options: BinlogIntakeOptions) {
    this.#options = options;
    const { fragmentBytesMax } = options;
    this.#assembler = new TransactionAssembler({
      hasSemisyncHeader: true,
      ...(fragmentBytesMax !== undefined && { fragmentBytesMax }),
    });
  }

  /** The server's FORMAT_DESCRIPTION event, once it came. */
  get formatDescription(): Uint8Array | null {
    return this.#formatDescription;
  }

  /** Transactions received and not yet acked. */
  get unackedCount(): number {
    if (this.#mode.kind !== 'propose') return 0;
    const held = this.#heldAck === null ? 0 : 1;
    return this.#mode.acks.pendingCount + this.#mode.outbox.transactions + held;
  }

  get isWaitingForLog(): boolean {
    if (this.#mode.kind !== 'propose') return false;
    const { commitIndex, lastIndex } = this.#options.raft.progress;
    return commitIndex < lastIndex || this.#mode.outbox.bytes > 0 || this.#heldAck !== null;
  }

  get receivedEnd(): BinlogPosition | null {
    return this.#receivedEnd;
  }

  passedWithoutAck(executed: GtidSet): Gtid | null {
    return this.#unacked.oldestIn(executed);
  }

  hasCommittedAcked(executed: GtidSet): boolean {
    return this.#unacked.hasAllAcked(executed);
  }

  /**
   * Withholds all acks, so that InnoDB commits nothing new, until the returned function is called.
   * Every commit waits meanwhile, so this must last only milliseconds.
   */
  holdAcks(): () => void {
    this.#isHoldingAcks = true;
    return () => {
      this.#isHoldingAcks = false;
      const position = this.#heldAck;
      this.#heldAck = null;
      // If leadership ended meanwhile, the transaction was counted as unacked and must stay so.
      if (position !== null && this.#mode.kind === 'propose') this.#sendAck(position);
    };
  }

  onLost(listener: (reason: string) => void): void {
    this.#onLost = listener;
  }

  onErrant(listener: (gtid: Gtid) => void): void {
    this.#onErrant = listener;
  }

  onReused(listener: (gtid: Gtid) => void): void {
    this.#onReused = listener;
  }

  /** Settles when the server counts this connection as its semisync replica. */
  async attach(exclude: GtidSet): Promise<void> {
    const { socketPath, raft, openDump = DumpClient.open, ...options } = this.#options;
    const client = await openDump({
      ...options,
      endpoint: { kind: 'unix', path: socketPath },
      heartbeatPeriodMs,
      isSemisync: true,
      loginTimeoutMs,
    });
    if (this.#isClosed) {
      await client.close();
      return;
    }
    this.#client = client;
    this.#subscriptions = [
      raft.onCommit((commitIndex, term) => this.#onCommit(commitIndex, term)),
      raft.onChange((status) => this.#onRaft(status)),
      raft.onProgress(this.#wake),
    ];
    client.start(exclude.encode(), {
      onPieces: (pieces) => this.#receive(pieces),
      onEnd: (error) => this.#lose(error === null ? 'closed' : messageOf(error)),
    });
  }

  beginProposing(term: number): boolean {
    if (this.#mode.kind === 'shut') return false;
    assert(this.#mode.kind === 'guard', 'an intake proposes after it guarded');
    const { raft, commitRounds } = this.#options;
    const inTerm = termOf(term);
    this.#options.timings?.begin();
    this.#options.review?.begin();
    this.#mode = {
      kind: 'propose',
      term,
      acks: new AckQueue({ term: inTerm }),
      outbox: new ProposalOutbox(inTerm, (payloads, options) => {
        const propose = (): ProposalReceipt => raft.propose(payloads, options);
        return commitRounds === undefined ? propose() : commitRounds.propose(propose);
      }),
    };
    this.#onRaft(raft.status);
    this.#flush();
    this.#onCommit(raft.status.commitIndex, inTerm);
    return true;
  }

  stopAcks(): void {
    // Without unacked transactions, the server can continue as a guarded replica. Otherwise it must
    // be killed.
    if (this.#mode.kind === 'propose') {
      this.#mode = this.unackedCount === 0 ? { kind: 'guard' } : { kind: 'shut' };
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#mode = { kind: 'shut' };
    this.#options.review?.close();
    for (const unsubscribe of this.#subscriptions) unsubscribe();
    this.#client?.close().catch(() => undefined);
    this.#client = null;
  }

  #receive(pieces: readonly PacketPiece[]): void {
    for (const piece of pieces) {
      for (const effect of this.#assembler.step(piece)) this.#carryOut(effect);
    }
    this.#flush();
  }

  #carryOut(effect: AssemblerEffect): void {
    const mode = this.#mode;
    switch (effect.kind) {
      case 'payload':
        if (mode.kind === 'propose') this.#propose(mode.outbox, effect);
        else if (mode.kind === 'guard') this.#refuseErrant(effect.payload.gtid);
        return;
      case 'transaction-received':
        if (mode.kind === 'propose') this.#endTransaction(mode.outbox, effect);
        else if (this.#hasErrantWrite) this.#options.onErrantWriter?.(effect.connectionId);
        return;
      case 'format-description':
        this.#formatDescription = effect.event;
        return;
      case 'fault':
        this.#lose(`${effect.code}: ${effect.reason}`);
        return;
      default:
        return;
    }
  }

  /**
   * Refuses a reused GTID, because a GTID must identify one transaction forever (G6). A server
   * reuses GTIDs after a reset, and a duplicate in the log would crash every node that reads it.
   */
  #propose(outbox: ProposalOutbox, { payload, encoded }: PayloadEffect): void {
    const { gtid, fragment, isFinal } = payload;
    const isReused =
      fragment === 0 && (this.#proposedGtids.has(gtid) || this.#options.isLogged(gtid));
    if (isReused) {
      this.#mode = { kind: 'shut' };
      this.#onReused(gtid);
      return;
    }
    if (isFinal) this.#proposedGtids.add(gtid);
    const { flow, review } = this.#options;
    const verdict = review?.take(payload) ?? null;
    if (fragment === 0) {
      this.#firstPayload = encoded;
      this.#reviewed = verdict && new ReviewedTransaction(payload, verdict, this.#verdictListeners);
    }
    outbox.add(encoded, fragment === 0 ? flow?.hold(payload, this.#wake) : null, this.#reviewed);
  }

  /** The transaction stays in the outbox, and holds back all later ones, until the server ends. */
  async #rollBack(rejection: Rejection): Promise<void> {
    const { connectionId, reason, event: scheduledEvent } = rejection;
    this.#options.logger.warn('statement-rejected', { connectionId, reason, scheduledEvent });
    await this.#options.onRejected?.(rejection);
    if (this.#isClosed) return;
    this.close();
    this.#onLost(`a statement must be rolled back: ${reason}`);
  }

  #endTransaction(outbox: ProposalOutbox, effect: TransactionReceivedEffect): void {
    const { gtid, end: position, needsAck, connectionId, commitTimestampUs } = effect;
    this.#receivedEnd = position;
    this.#unacked.received(gtid, position);
    const receivedAtMs = this.#options.timings?.received(commitTimestampUs) ?? 0;
    outbox.endTransaction({ position, needsAck, connectionId, receivedAtMs });
    this.#options.onTransaction?.({ gtid, connectionId, firstPayload: this.#firstPayload });
  }

  #refuseErrant(gtid: Gtid): void {
    this.#mode = { kind: 'shut' };
    this.#hasErrantWrite = true;
    this.#onErrant(gtid);
  }

  #onRaft(status: RaftStatus): void {
    const mode = this.#mode;
    if (mode.kind !== 'propose') return;
    if (status.role !== 'leader' || status.term !== mode.term) this.#endLeadership();
  }

  #onCommit(commitIndex: LogIndex, term: Term): void {
    const mode = this.#mode;
    if (mode.kind !== 'propose' || term !== mode.term) return;
    this.#options.commitRounds?.committed(commitIndex, term);
    const acks = mode.acks.step({ kind: 'committed', commitIndex, term });
    if (acks.length > 0) this.#options.timings?.acking(commitIndex);
    this.#ack(acks);
  }

  #endLeadership(): void {
    const mode = this.#mode;
    if (mode.kind !== 'propose') return;
    const isClean = this.unackedCount === 0;
    mode.acks.step({ kind: 'leadership-ended' });
    this.#mode = isClean ? { kind: 'guard' } : { kind: 'shut' };
  }

  #flush(): void {
    const mode = this.#mode;
    if (mode.kind !== 'propose' || this.#isGathering(mode.outbox)) return;
    const outcome = mode.outbox.flush((transaction) => this.#proposed(mode.acks, transaction));
    if (outcome.kind === 'not-leading') {
      this.#options.logger.warn('tail-shut', {
        reason: outcome.reason,
        unacked: this.unackedCount,
      });
      this.#endLeadership();
      // Raft may remain the leader, as after an aborted transfer. Without this report, the commits
      // would then wait forever.
      const cause =
        outcome.reason === 'RAFT_TRANSFERRING'
          ? 'a switchover is in progress'
          : 'this node is no longer the leader';
      this.#onLost(`a transaction could not be added to the Raft log, because ${cause}`);
      return;
    }
    const isFull = mode.outbox.bytes > outboxBytesMax;
    if (isFull && this.#client?.isPaused === false) this.#client.pause();
    if (!isFull && this.#client?.isPaused === true) this.#client.resume();
  }

  #isGathering(outbox: ProposalOutbox): boolean {
    const { raft, clock } = this.#options;
    return (
      this.#gathering.shouldWait(raft.progress, clock.monotonicMs()) &&
      outbox.bytes < gatheredBytesMax
    );
  }

  #proposed(acks: AckQueue, proposed: ProposedTransaction): void {
    const { position, lastIndex, term, needsAck, connectionId } = proposed;
    const { flow, timings } = this.#options;
    // A wait for flow control must not look like a slow disk or a slow network.
    const receivedAtMs = Math.max(proposed.receivedAtMs, flow?.delayedUntilMs ?? 0);
    timings?.proposed({ lastIndex, needsAck, connectionId, receivedAtMs });
    this.#ack(acks.step({ kind: 'received', position, lastIndex, term, needsAck }));
  }

  #ack(effects: ReturnType<AckQueue['step']>): void {
    for (const { position } of effects) {
      if (this.#isHoldingAcks) this.#heldAck = position;
      else this.#sendAck(position);
    }
  }

  #sendAck(position: BinlogPosition): void {
    const gtid = this.#unacked.acking(position);
    if (gtid !== null) this.#options.commitRounds?.acking?.(gtid);
    this.#client?.sendAck(position);
    this.#options.writeBack?.acked(position);
  }

  #lose(reason: string): void {
    if (this.#isClosed) return;
    this.close();
    this.#onLost(`the binlog stream from MySQL ended: ${reason}`);
  }
}
