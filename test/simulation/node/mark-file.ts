import type { Random } from '../../../base/random.ts';
import type { RebuildMark } from '../../../mysql-bridge/server/mysql-server.ts';
import { happens } from '../kernel/random-streams.ts';

/** The file that marks a server for rebuild. Unsynced, a power cut may lose or damage it. */
export class MarkFile {
  readonly #random: Random;
  #text: RebuildMark | null = null;
  #isSynced = false;
  /** A mark is replaced by a rename, so a power cut leaves the earlier one. */
  #earlier: RebuildMark | null = null;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Null without a mark; a damaged one counts. */
  get text(): RebuildMark | null {
    return this.#text;
  }

  write(text: RebuildMark): void {
    if (this.#isSynced) this.#earlier = this.#text;
    this.#text = text;
    this.#isSynced = false;
  }

  remove(): void {
    this.#text = null;
    this.#earlier = null;
  }

  sync(): void {
    this.#isSynced = true;
  }

  powerCut(): void {
    if (this.#text === null || this.#isSynced) return;
    const isThere = happens(this.#random, 500);
    this.#text =
      this.#earlier ?? (isThere ? { reason: 'the mark is damaged', gtids: '', atMs: 0 } : null);
    this.#isSynced = true;
  }
}
