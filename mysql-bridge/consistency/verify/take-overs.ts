import { nameOf } from '../../formats/sql/table-sql.ts';
import type { VerificationParts } from './verification-parts.ts';
import type { Transition } from './verification-record.ts';
import type { VerificationStatus, VerifiedPeer } from './verification-status.ts';
import { hasPassed, isSuccessorVerified } from './verified-state.ts';

const pollMs = 1000;

interface OwnState {
  status(): VerificationStatus;
  /** Whether this node, as the primary, has yet to compare a server from before this index. */
  isOwing(index: number): boolean;
  apply(transition: Transition): void;
}

/**
 * Follows what is left unverified when data changes hands: after a change of the primary, and after
 * a copy of another server. It asks the other nodes only while something is.
 */
export class TakeOvers {
  readonly #parts: VerificationParts;
  readonly #own: OwnState;
  #polledMs = Number.NEGATIVE_INFINITY;
  #isCopied = false;

  constructor(parts: VerificationParts, own: OwnState) {
    this.#parts = parts;
    this.#own = own;
  }

  /** The data is new, and has all that was unverified on the server that it was copied from. */
  copied(): void {
    this.#isCopied = true;
  }

  /** The next poll waits, so that it does not prolong the pause of a change of the primary. */
  rest(): void {
    this.#polledMs = this.#parts.clock.monotonicMs();
  }

  /** Called several times a second. Returns whether the record has changed. */
  async poll(): Promise<boolean> {
    const { bridge, clock, peers, saved } = this.#parts;
    const { state } = bridge;
    const isReplica = state.kind === 'replica';
    const { inherited, ledUpTo } = saved.record;
    const hasWork = inherited !== null || (isReplica && (ledUpTo !== null || this.#isCopied));
    const isResting = !this.#isCopied && clock.monotonicMs() - this.#polledMs < pollMs;
    if (!hasWork || isResting || !(isReplica || state.kind === 'primary')) return false;
    const [others, origin] = await Promise.all([peers(), this.#parts.copies.origin()]);
    this.rest();
    if (bridge.state !== state) return false;
    const before = saved.record;
    if (isReplica && this.#isCopied) this.#adopt(others, origin);
    if (isReplica && this.#isSuccessorVerified(others))
      this.#own.apply({ kind: 'successor-verified' });
    if (this.#isInheritanceVerified(others)) this.#own.apply({ kind: 'inheritance-verified' });
    return saved.record !== before;
  }

  #adopt(
    others: readonly VerifiedPeer[],
    origin: { readonly takenBy: string; readonly index: number } | null,
  ): void {
    this.#isCopied = false;
    const source = others.find(({ id }) => id === origin?.takenBy)?.reported;
    if (origin === null || source?.role !== 'replica') return;
    const { verifiedIndex, retried, guessed } = source.verification;
    if (!hasPassed(source.verification, origin.index))
      this.#own.apply({ kind: 'fell-back', to: verifiedIndex });
    const guesses = guessed.map(({ table, first, last }) => ({
      first,
      last,
      tables: [nameOf(table)],
    }));
    for (const rows of [...(retried ? [retried] : []), ...guesses])
      if (rows.first <= origin.index)
        this.#own.apply({
          kind: 'retried',
          rows: { ...rows, last: Math.min(rows.last, origin.index) },
        });
  }

  #isSuccessorVerified(others: readonly VerifiedPeer[]): boolean {
    const status = this.#own.status();
    const { ledUpTo = null } = status;
    const primary = others.find(({ reported }) => reported?.role === 'primary')?.reported;
    if (ledUpTo === null || primary?.verification === undefined) return false;
    const former = { id: this.#parts.raft.status.id, status };
    return isSuccessorVerified(former, primary.verification, ledUpTo);
  }

  /** Any other server may be the one that ran the statements, so all must have been compared. */
  #isInheritanceVerified(others: readonly VerifiedPeer[]): boolean {
    const own = this.#own.status();
    const upTo = own.inherited?.upTo;
    if (upTo === undefined || this.#own.isOwing(upTo)) return false;
    const all = [own, ...others.map(({ reported }) => reported?.verification)];
    return all.every((one) => one && hasPassed(one, upTo) && !one.disputes.length);
  }
}
