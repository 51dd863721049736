import { scaledDeadline } from '../../base/deadline.ts';
import { messageOf } from '../../base/errors.ts';
import { isCuredByCopy } from '../role/core/applier-errors.ts';
import type { Standstill } from '../role/core/applier-policy.ts';
import type { VerificationNote } from './verification-note.ts';
import type { VerificationParts } from './verification-parts.ts';
import type { ReseedWish, VerifiedPeer } from './verification-status.ts';

/** A primary that crashed has this long to come back before a replica that differs may lead. */
const leadPatienceMs = scaledDeadline(15_000);
const askEveryMs = 1000;
const rolesWithoutData = ['backing-off', 'condemning', 'rebuilding'];

/** On a replica: gets a snapshot of the primary, and has the server rebuilt from it. */
export class Reseeder {
  readonly #parts: VerificationParts;
  readonly #note: VerificationNote;
  #askedMs = Number.NEGATIVE_INFINITY;
  /** When another node that could lead was last seen. */
  #betterSeenMs: number;
  #isInTurn = false;

  constructor(parts: VerificationParts, note: VerificationNote) {
    this.#parts = parts;
    this.#note = note;
    this.#betterSeenMs = parts.clock.monotonicMs();
  }

  /** `soundIndex`: this server's data was right up to there. Durable when it settles. */
  async begin(wish: ReseedWish, soundIndex: number): Promise<void> {
    const { clock, logger, snapshots } = this.#parts;
    if (this.#note.reseed !== null) return;
    logger.warn('reseed-wanted', { reason: wish.reason, fromIndex: wish.fromIndex });
    this.#note.reseed = wish;
    this.#betterSeenMs = clock.monotonicMs();
    this.publish();
    await Promise.all([this.#note.save(), snapshots.distrustAfter(soundIndex)]);
  }

  /** The server has new data, or leads, or has got past its transaction. */
  end(): void {
    if (this.#note.reseed === null) return;
    this.#note.reseed = null;
    this.publish();
  }

  /**
   * Whether a reseed is the cure for a transaction that this server cannot apply. A rebuild from
   * the log is cheaper for the primary, but would only repeat a statement that is to blame.
   */
  async takesOver(standstill: Standstill, firstUnverified: number | null): Promise<boolean> {
    const { bridge, mysqlVersion, peers, snapshots } = this.#parts;
    if (this.#note.reseed !== null) return true;
    const fromIndex = bridge.status.appliedIndex + 1;
    const followsStatement = firstUnverified !== null && firstUnverified <= fromIndex;
    if (!isCuredByCopy(standstill) || !(followsStatement || standstill.isReplayed)) return false;
    const others = await peers();
    const primary = others.find(({ told }) => told?.role === 'primary');
    const verification = primary?.told?.verification;
    if (verification === undefined || primary?.told?.mysqlVersion !== mysqlVersion) return false;
    // If another replica has got past the transaction, the fault is in this server alone.
    if (!others.some((peer) => peer !== primary && (peer.told?.appliedIndex ?? 0) >= fromIndex)) {
      const first = Math.min(verification.verifiedIndex + 1, fromIndex);
      await snapshots.forbidReplay({ first, last: fromIndex });
    }
    const { gtid, number, error } = standstill;
    const reason = `it cannot apply ${gtid}: error ${number}, ${error}`;
    const wish = { reason, fromIndex, isStuck: true, primary: primary.id };
    await this.begin(wish, this.#note.verifiedIndex);
    return true;
  }

  /** Called several times a second. */
  async look(): Promise<void> {
    const { bridge, clock, peers, snapshots } = this.#parts;
    if (this.#note.reseed === null || clock.monotonicMs() - this.#askedMs < askEveryMs) return;
    this.#askedMs = clock.monotonicMs();
    const others = await peers();
    const wish = this.#note.reseed;
    if (wish === null) return;
    const isReplica = bridge.state.kind === 'replica';
    if (isReplica && wish.isStuck && bridge.status.appliedIndex >= wish.fromIndex) {
      this.end();
      return;
    }
    if (others.some(couldLead)) this.#betterSeenMs = clock.monotonicMs();
    const primary = others.find(({ told }) => told?.role === 'primary')?.id ?? wish.primary;
    this.#note.reseed = { ...wish, primary };
    this.publish();
    if (snapshots.hasSeed && !this.#isInTurn) void this.#reseed(wish.reason);
  }

  /** Tells the bridge and the snapshots what is wanted. */
  publish(): void {
    const { bridge, clock, snapshots } = this.#parts;
    const wish = this.#note.reseed;
    const mayLead = clock.monotonicMs() - this.#betterSeenMs > leadPatienceMs;
    snapshots.wantSeed(wish && { takenBy: wish.primary, fromIndex: wish.fromIndex });
    bridge.awaitReseed(wish && { reason: wish.reason, mayLead });
  }

  async #reseed(reason: string): Promise<void> {
    const { bridge, logger, snapshots } = this.#parts;
    this.#isInTurn = true;
    try {
      await bridge.reseed(reason, () => snapshots.hasSeed);
    } catch (thrown) {
      logger.warn('rebuild-not-asked', { reason: messageOf(thrown) });
    } finally {
      this.#isInTurn = false;
    }
  }
}

function couldLead({ told }: VerifiedPeer): boolean {
  if (told === null || told.isStuck || rolesWithoutData.includes(told.role)) return false;
  return !told.verification?.reseed;
}
