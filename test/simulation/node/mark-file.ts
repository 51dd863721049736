import type { Random } from '../../../base/random.ts';
import type { RebuildMark } from '../../../mysql-bridge/replication/server/mysql-server.ts';
import { happens } from '../kernel/random-streams.ts';

/** The file that marks a server for rebuild. Unsynced, a power cut may lose or damage it. */
export class MarkFile {
  readonly #random: Random;
  #text: RebuildMark | null = null;
  #isSynced = false;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Null without a mark; a damaged one counts. */
  get text(): RebuildMark | null {
    return this.#text;
  }

  write(text: RebuildMark): void {
    this.#text = text;
    this.#isSynced = false;
  }

  sync(): void {
    this.#isSynced = true;
  }

  powerCut(): void {
    if (this.#text === null || this.#isSynced) return;
    const isThere = happens(this.#random, 500);
    this.#text = isThere ? { reason: 'the mark is damaged', gtids: '', atMs: 0 } : null;
    this.#isSynced = true;
  }
}
