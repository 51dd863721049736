import { after, type Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import type { LogIndex } from '../../../raft/core/types.ts';
import { logIndex } from '../../../raft/core/types.ts';
import type { RaftStatus } from '../../../raft/raft-api.ts';
import type { GtidSet } from '../../formats/binlog/gtid-set.ts';
import type { DumpLedger } from '../../replication/source/dump-stream.ts';

/** A pause ends after this long, in case the coordinator of the comparison is gone. */
const holdMsMax = scaledDeadline(5_000);

type RoleAndTerm = Pick<RaftStatus, 'role'> & { readonly term: number };

/**
 * The feed from the log to the local server, which can be paused at a log index. The server's data
 * then stops exactly at that index, without stopping the applier or taking a lock. A leader ignores
 * the pause, because its server must become the primary.
 */
export class PausableFeed implements DumpLedger {
  readonly #ledger: DumpLedger & { readonly committed: GtidSet };
  readonly #raft: { readonly status: RoleAndTerm };
  readonly #clock: Clock;
  readonly #listeners = new Set<(ledgerIndex: LogIndex) => void>();
  #heldAt: LogIndex | null = null;
  #heldInTerm = 0;
  #isPinned = false;
  #stopTimer: () => void = () => undefined;

  constructor(parts: {
    readonly ledger: DumpLedger & { readonly committed: GtidSet };
    readonly raft: { readonly status: RoleAndTerm };
    readonly clock: Clock;
  }) {
    this.#ledger = parts.ledger;
    this.#raft = parts.raft;
    this.#clock = parts.clock;
  }

  get ledgerIndex(): LogIndex {
    const { ledgerIndex } = this.#ledger;
    if (this.#heldAt === null || this.#raft.status.role === 'leader') return ledgerIndex;
    return logIndex(Math.min(ledgerIndex, this.#heldAt));
  }

  /** All transactions of the log so far, fed or not. */
  get committed(): GtidSet {
    return this.#ledger.committed;
  }

  /** Pauses the feed at the current index, and returns the GTIDs up to that index. */
  hold(): GtidSet {
    this.#heldAt = this.#ledger.ledgerIndex;
    this.#heldInTerm = this.#raft.status.term;
    this.#isPinned = false;
    this.#stopTimer();
    this.#stopTimer = after(this.#clock, holdMsMax, () => this.release());
    return this.#ledger.committed;
  }

  /** Moves the pause forward to this index, but never backward. */
  advanceTo(index: number): void {
    if (this.#heldAt === null) return;
    this.#heldAt = logIndex(Math.max(this.#heldAt, index));
    this.#wake();
  }

  /** Removes the timeout of the current pause, which then lasts until `release`. */
  pin(): void {
    this.#stopTimer();
    this.#isPinned = true;
  }

  /** Whether the feed has stayed paused since `pin`. */
  get isPinned(): boolean {
    const { role, term } = this.#raft.status;
    const hasLed = role === 'leader' || term !== this.#heldInTerm;
    return this.#isPinned && this.#heldAt !== null && !hasLed;
  }

  /** Resumes the feed if it is paused. */
  release(): void {
    this.#stopTimer();
    if (this.#heldAt === null) return;
    this.#heldAt = null;
    this.#wake();
  }

  errantOf(executed: GtidSet): GtidSet {
    return this.#ledger.errantOf(executed);
  }

  firstIndexToSend(executed: GtidSet): Promise<LogIndex> {
    return this.#ledger.firstIndexToSend(executed);
  }

  hasGap(executed: GtidSet): Promise<boolean> {
    return this.#ledger.hasGap(executed);
  }

  caughtUpTo(index: LogIndex, options: { readonly signal: AbortSignal }): Promise<void> {
    return this.#ledger.caughtUpTo(index, options);
  }

  onAdvance(listener: (ledgerIndex: LogIndex) => void): () => void {
    const unsubscribe = this.#ledger.onAdvance(listener);
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
      unsubscribe();
    };
  }

  #wake(): void {
    for (const listener of this.#listeners) listener(this.ledgerIndex);
  }
}
