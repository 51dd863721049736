import { after, type Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import type { LogIndex } from '../../../raft/core/types.ts';
import { logIndex } from '../../../raft/core/types.ts';
import type { RaftStatus } from '../../../raft/raft-api.ts';
import type { GtidSet } from '../../formats/binlog/gtid-set.ts';
import type { DumpLedger } from '../../replication/source/dump-stream.ts';

/** Whoever held it may be gone, and a server must not fall behind for it. */
const holdMsMax = scaledDeadline(5_000);

type Standing = Pick<RaftStatus, 'role'> & { readonly term: number };

/**
 * What this node's own server is fed from the log. Held at an index it gets nothing behind that
 * one: once it has applied all, its data stands exactly there, with its applier running, and no
 * lock taken. A node that leads lets everything through, as its server is to be primary.
 */
export class FeedValve implements DumpLedger {
  readonly #ledger: DumpLedger & { readonly committed: GtidSet };
  readonly #raft: { readonly status: Standing };
  readonly #clock: Clock;
  readonly #listeners = new Set<(ledgerIndex: LogIndex) => void>();
  #heldAt: LogIndex | null = null;
  #heldInTerm = 0;
  #isPinned = false;
  #stopTimer: () => void = () => undefined;

  constructor(parts: {
    readonly ledger: DumpLedger & { readonly committed: GtidSet };
    readonly raft: { readonly status: Standing };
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

  /** From now on nothing new is fed. Answers with all that has been, or will be soon. */
  hold(): GtidSet {
    this.#heldAt = this.#ledger.ledgerIndex;
    this.#heldInTerm = this.#raft.status.term;
    this.#isPinned = false;
    this.#stopTimer();
    this.#stopTimer = after(this.#clock, holdMsMax, () => this.release());
    return this.#ledger.committed;
  }

  /** Lets everything through up to this index; never takes back what was let through. */
  advanceTo(index: number): void {
    if (this.#heldAt === null) return;
    this.#heldAt = logIndex(Math.max(this.#heldAt, index));
    this.#wake();
  }

  /** The present hold, if there is one, lasts until `release`. */
  pin(): void {
    this.#stopTimer();
    this.#isPinned = true;
  }

  /** Whether nothing has passed since the hold that was pinned. */
  get isPinned(): boolean {
    const { role, term } = this.#raft.status;
    const hasLed = role === 'leader' || term !== this.#heldInTerm;
    return this.#isPinned && this.#heldAt !== null && !hasLed;
  }

  /** Idempotent. */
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
