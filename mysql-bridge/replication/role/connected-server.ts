import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf, OperationalError } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import { type LogIndex, logIndex } from '../../../raft/core/types.ts';
import type { Gtid } from '../../formats/binlog/gtid.ts';
import { GtidSet } from '../../formats/binlog/gtid-set.ts';
import { comparePositions } from '../../formats/binlog/position.ts';
import type { ServerAdmin, SourceAddress } from '../../server/control/server-admin.ts';
import { takeOverMsMax } from '../flow/backlog-limits.ts';
import type { Intake } from '../intake/intake.ts';
import { ApplierWatch } from './applier-watch.ts';
import type { BridgeOptions, BridgeParts } from './bridge-parts.ts';
import { ExecutedMemory } from './core/executed-memory.ts';

export const unackedPollMs = 5;
const drainMsMax = scaledDeadline(1000);

/** A task that cannot go on; the role machine decides what follows. */
export class RoleTaskError extends OperationalError {
  override readonly name = 'RoleTaskError';
}

/** A server's `gtid_executed`, and how it differs from the log and from earlier readings. */
export interface ServerGtids {
  readonly executed: GtidSet;
  readonly errant: GtidSet;
  readonly vanished: GtidSet;
}

/** The last observed state of the server. `admin` identifies the mysqld process. */
interface SeenServer {
  readonly executed: GtidSet;
  readonly appliedIndex: LogIndex;
  readonly admin: ServerAdmin | null;
}

/** This node's server while it runs: the connections to it, and what it has executed. */
export class ConnectedServer {
  readonly #parts: BridgeParts;
  /** How this server applies the log, while it is a replica. */
  readonly applier: ApplierWatch;
  #admin: ServerAdmin | null = null;
  #intake: Intake | null = null;
  readonly #memory = new ExecutedMemory<GtidSet>();
  #seen: SeenServer = { executed: new GtidSet(), appliedIndex: logIndex(0), admin: null };
  /** The index up to which the mysqld process that `admin` identifies has synced to disk. */
  #durable: { readonly index: LogIndex; readonly admin: ServerAdmin } | null = null;
  #channelChange: Promise<unknown> = Promise.resolve();

  constructor(parts: BridgeParts, { readerHoldMs }: Pick<BridgeOptions, 'readerHoldMs'>) {
    this.#parts = parts;
    this.applier = new ApplierWatch({ ...parts, readerHoldMs });
  }

  /** Null while no server runs. */
  get admin(): ServerAdmin | null {
    return this.#admin;
  }

  /** Throws MYSQL_NOT_RUNNING while no server runs. */
  get running(): ServerAdmin {
    if (this.#admin === null) throw new RoleTaskError('MYSQL_NOT_RUNNING', 'no mysqld runs here');
    return this.#admin;
  }

  /** Null while no dump is attached. */
  get intake(): Intake | null {
    return this.#intake;
  }

  /**
   * The last observed `gtid_executed`, also after the server has stopped. It includes everything up
   * to `appliedIndex`.
   */
  get executed(): GtidSet {
    return this.#seen.executed;
  }

  /**
   * Unlike Raft's applied index, this one can decrease: after a rebuild, or when a crash loses the
   * newest transactions.
   */
  get appliedIndex(): LogIndex {
    return this.#seen.appliedIndex;
  }

  /** `appliedIndex`, or 0 if that was seen before the server's latest start. */
  get currentAppliedIndex(): LogIndex {
    return this.#seen.admin === this.#admin ? this.#seen.appliedIndex : logIndex(0);
  }

  get unackedCount(): number {
    return this.#intake?.unackedCount ?? 0;
  }

  /** See `Intake.passedWithoutAck`. */
  passedWithoutAck(executed: GtidSet): Gtid | null {
    return this.#intake?.passedWithoutAck(executed) ?? null;
  }

  connected(admin: ServerAdmin): void {
    this.#admin = admin;
  }

  /** Registers the intake before its dump begins. */
  attaching(intake: Intake): void {
    this.#intake = intake;
  }

  /** Discards the relay log, and replicates from what the server has executed. */
  follow(admin: ServerAdmin, source: SourceAddress): Promise<void> {
    return this.#changeChannel(() => admin.follow(source));
  }

  stopFollowing(admin: ServerAdmin): Promise<void> {
    return this.#changeChannel(() => admin.stopFollowing());
  }

  /** A change takes several statements, which must not interleave with those of another change. */
  #changeChannel(change: () => Promise<void>): Promise<void> {
    const changed = this.#channelChange.then(change);
    this.#channelChange = changed.catch(() => undefined);
    return changed;
  }

  /** Takes effect before it returns. */
  stopAcks(): void {
    this.#intake?.stopAcks();
  }

  /** Drops every connection to the server, the dump included: nothing is acked any more. */
  disconnect(): void {
    this.#intake?.close();
    this.#intake = null;
    this.#admin?.close();
    this.#admin = null;
    this.#channelChange = Promise.resolve();
    this.applier.forget();
  }

  /**
   * Finds errant GTIDs, which the server has and the log lacks. It reads the server before the log,
   * so that a recent commit cannot appear errant. Also finds vanished GTIDs, which the server had
   * earlier: after such a reset it would apply transactions a second time. A caller may pass the
   * GTIDs if it has read them in this turn of the event loop.
   */
  async findErrant(read: string | null = null): Promise<ServerGtids> {
    const admin = this.running;
    const executed = GtidSet.parse(read ?? (await admin.executedGtids()));
    const seen = this.#seen;
    const isSame = seen.admin === admin;
    const isCurrent = admin === this.#admin;
    const vanished = isCurrent
      ? this.#memory.observe(executed, { isSameProcess: isSame })
      : new GtidSet();
    if (isCurrent) {
      const appliedIndex = isSame && vanished.isEmpty ? seen.appliedIndex : logIndex(0);
      this.#seen = { executed, appliedIndex, admin };
    }
    // Raft commits a transaction before the server executes it, so the ledger only has to catch up.
    await this.#parts.ledger.caughtUpTo(this.#parts.raft.status.commitIndex);
    return { executed, errant: this.#parts.ledger.errantOf(executed), vanished };
  }

  /** Returns the GTID set that the server lacks and the log no longer has. */
  purgedOf(executed: GtidSet): string {
    return this.#parts.ledger.purged.subtract(executed).toString();
  }

  /** Forgets the GTIDs seen so far, because the server was rebuilt. */
  dataIsNew(): void {
    this.#memory.forget();
  }

  /** The binlog was reset if it now ends before a position that the server has already sent. */
  async wasBinlogReset(): Promise<boolean> {
    const sent = this.#intake?.receivedEnd ?? null;
    return sent !== null && comparePositions(await this.running.binlogEnd(), sent) < 0;
  }

  /**
   * Makes sure that the server needs no entry up to this index again, even after a power loss.
   * False when it has not applied them, or cannot sync now.
   */
  async makeDurable(index: LogIndex): Promise<boolean> {
    const { admin, appliedIndex } = this.#seen;
    if (admin === null || admin !== this.#admin || appliedIndex < index) return false;
    if (this.#durable?.admin === admin && this.#durable.index >= index) return true;
    try {
      await admin.syncToDisk();
    } catch (thrown) {
      this.#parts.logger.warn('compaction-waits', { reason: messageOf(thrown) });
      return false;
    }
    this.#durable = { index: appliedIndex, admin };
    return true;
  }

  /** Leaves the next cut a newest binlog file that equals the log byte by byte. Never rejects. */
  async rotateAfterCompletions(): Promise<void> {
    if (this.#intake?.hasCompleted === true) await this.#admin?.syncToDisk().catch(endOnAssertion);
  }

  /** Reports to Raft the applied index that corresponds to these GTIDs. */
  async reportApplied(executed: GtidSet): Promise<void> {
    const admin = this.#admin;
    const appliedIndex = await this.#parts.ledger.indexOfApplied(executed);
    // Discard the result if the server was restarted meanwhile.
    if (admin === null || admin !== this.#seen.admin) return;
    this.#seen = { ...this.#seen, appliedIndex };
    this.applier.recordApplied(appliedIndex);
    this.#parts.raft.setApplied(appliedIndex, {
      isLagging: this.applier.takeOverMs > takeOverMsMax,
    });
    await this.applier.pollReaders(admin);
  }

  /**
   * Waits at most `drainMsMax` until the log holds everything that the server has executed.
   * Transactions that committed without an ack are still proposed, if the server has time to send
   * them.
   */
  async drain(): Promise<void> {
    const { clock } = this.#parts;
    const endsMs = clock.monotonicMs() + drainMsMax;
    while (clock.monotonicMs() < endsMs) {
      const { errant } = await this.findErrant();
      if (errant.isEmpty && this.unackedCount === 0) return;
      await clock.delay(unackedPollMs);
    }
  }
}
