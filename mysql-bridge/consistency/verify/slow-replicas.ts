import type { ComparePhase } from '../compare/late-replicas.ts';
import { mayBeCompared } from './round.ts';
import type { VerifiedPeer } from './verification-status.ts';
import { hasStatements } from './verified-state.ts';

/** The pause before a replica is tried again doubles with each round that has left it out. */
const pauseMsMin = 5000;
const pauseMsMax = 60_000;
/** After this many such rounds a slow reader is waited for, or endless DDL would starve it. */
const missesMax = 12;

/** The replicas that rounds have left out. They are waited for when that delays no other one. */
export class SlowReplicas {
  readonly #slow = new Map<string, { readonly misses: number; readonly retryMs: number }>();

  has(id: string): boolean {
    return this.#slow.has(id);
  }

  /** The peers, of which those that are not due for another attempt count as not current. */
  withPauses(peers: readonly VerifiedPeer[], nowMs: number): readonly VerifiedPeer[] {
    const paused = peers.map(({ id, reported }) => {
      const isPaused = nowMs < (this.#slow.get(id)?.retryMs ?? nowMs);
      return { id, reported: reported && isPaused ? { ...reported, isCurrent: false } : reported };
    });
    return paused.some(mayBeCompared) ? paused : peers;
  }

  /** Whether a replica that is not slow has statements to be verified. */
  delaysOthers(peers: readonly VerifiedPeer[]): boolean {
    return peers
      .filter(mayBeCompared)
      .some(({ id, reported }) => !this.has(id) && hasStatements(reported?.verification));
  }

  mayLeaveOut(id: string, phase: ComparePhase, areOthersWaiting: boolean): boolean {
    const misses = this.#slow.get(id)?.misses ?? 0;
    return misses === 0 || (areOthersWaiting && (phase === 'opening' || misses < missesMax));
  }

  /** Records which of the `asked` replicas have stayed in a comparison. */
  update(asked: readonly string[], stayed: readonly string[], nowMs: number): void {
    for (const id of asked) {
      const misses = this.#slow.get(id)?.misses ?? 0;
      const retryMs = nowMs + Math.min(pauseMsMax, pauseMsMin * 2 ** misses);
      if (!stayed.includes(id)) this.#slow.set(id, { misses: misses + 1, retryMs });
    }
  }

  /** The replica has no backlog any more. */
  verified(id: string): void {
    this.#slow.delete(id);
  }
}
