import { scaledDeadline } from '../../base/deadline.ts';

const waitMsMin = scaledDeadline(100);
/** A host may answer this many times more slowly than it last did. */
const slowdownMax = 4;
/** Together they last about until TCP would repeat the packet of the first one. */
const shortDialsMax = 6;

/**
 * How long a dial waits until the peer's host accepts or refuses it. TCP repeats the first packet
 * of a connection only after a second, which is longer than an election timeout. So just after a
 * connection has ended, a dial without an answer gives way to a new one. Pure.
 */
export class DialPatience {
  #waitMs = waitMsMin;
  #shortDialsLeft = 0;

  /** Null: as long as the whole handshake may take. */
  get waitMs(): number | null {
    return this.#shortDialsLeft > 0 ? this.#waitMs : null;
  }

  answered(afterMs: number): void {
    this.#waitMs = Math.max(waitMsMin, slowdownMax * afterMs);
  }

  unanswered(): void {
    this.#shortDialsLeft -= 1;
  }

  connectionEnded(): void {
    this.#shortDialsLeft = shortDialsMax;
  }
}
