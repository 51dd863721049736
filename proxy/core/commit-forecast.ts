/**
 * Predicts from the first bytes of a command whether it will commit. A commit confirms leadership
 * by itself, so its response needs no round of heartbeats. A wrong prediction only costs time: the
 * round is then requested when the response arrives.
 */
export interface CommitForecast {
  /** `head` is the result of `headOf`. */
  expectsCommit(head: number): boolean;
  learn(head: number, hasCommitted: boolean): void;
}

/** Enough for the text `INSERT I`, and for the id of a prepared statement. */
const headBytes = 9;
/** The size of the hash table; a power of two. */
const slots = 64;

/** The head of a login, and of any command that needs no forecast. */
export const noHead = 0;

/**
 * Hashes the first bytes of a command, including its code, and whether a transaction is open
 * (FNV-1a). Never returns `noHead`. A collision causes a wrong prediction at worst.
 */
export function headOf(payload: Uint8Array, inTransaction: boolean): number {
  let hash = inTransaction ? 0x811c9dc5 : 0x050c5d1f;
  const end = Math.min(payload.length, headBytes);
  for (let index = 0; index < end; index += 1) {
    hash = Math.imul(hash ^ (payload[index] ?? 0), 0x01000193);
  }
  return hash === noHead ? 1 : hash;
}

/** Predicts that a command behaves as it did last time, and that a new command does not commit. */
export class LearnedForecast implements CommitForecast {
  /** Heads that committed something the last time. */
  readonly #heads = new Int32Array(slots);

  expectsCommit(head: number): boolean {
    return head !== noHead && this.#heads[head & (slots - 1)] === head;
  }

  learn(head: number, hasCommitted: boolean): void {
    if (head === noHead) return;
    if (hasCommitted) this.#heads[head & (slots - 1)] = head;
    else if (this.expectsCommit(head)) this.#heads[head & (slots - 1)] = noHead;
  }
}
