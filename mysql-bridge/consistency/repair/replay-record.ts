import { messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import { GtidSet } from '../../formats/binlog/gtid-set.ts';
import type { RepairParts } from './repair-parts.ts';

/**
 * Remembers in `replayed.json` what the log held when the server was rebuilt. If the new server
 * cannot apply one of those transactions, another rebuild from the log would fail too.
 */
export class ReplayRecord {
  readonly #parts: Pick<RepairParts, 'copies' | 'ledger' | 'logger' | 'server'>;
  #replayed: GtidSet = new GtidSet();
  /** The file is damaged, so every transaction counts as replayed. */
  #isLost = false;
  #isComplete = false;
  #isFromSnapshot = false;

  constructor(parts: RepairParts) {
    this.#parts = parts;
  }

  /** Returns whether a rebuilt server has yet to catch up. */
  async open(): Promise<boolean> {
    const { server, logger, copies } = this.#parts;
    try {
      this.#isFromSnapshot = Boolean(await copies?.origin());
      const replay = await server.replay();
      if (replay === null) return false;
      this.#replayed = GtidSet.parse(replay.gtids);
      this.#isComplete = replay.isComplete;
      return !replay.isComplete;
    } catch (thrown) {
      logger.warn('replay-note-lost', { reason: messageOf(thrown) });
      this.#isLost = true;
      return false;
    }
  }

  /** Whether the server is being built from a whole log that already held this transaction. */
  covers(gtid: string): boolean {
    if (this.#isComplete || this.#isFromSnapshot) return false;
    return this.#isLost || GtidSet.parse(gtid).subtract(this.#replayed).isEmpty;
  }

  /** Earlier GTIDs stay, because after a restart the log may not know yet what is committed. */
  async write(moreGtids: string): Promise<void> {
    const { server, ledger } = this.#parts;
    const replayed = this.#replayed.union(ledger.committed).union(GtidSet.parse(moreGtids));
    await server.recordReplay(replayed.toString());
    this.#replayed = replayed;
    this.#isLost = false;
  }

  replaced({ isFromSnapshot }: { readonly isFromSnapshot: boolean }): void {
    this.#isFromSnapshot = isFromSnapshot;
    this.#isComplete = false;
  }

  /** Returns true if the server has just caught up with the record. */
  async completes(executed: GtidSet): Promise<boolean> {
    if (this.#isComplete || !this.#replayed.subtract(executed).isEmpty) return false;
    this.#isComplete = true;
    try {
      await this.#parts.server.markComplete();
    } catch (thrown) {
      endOnAssertion(thrown);
      // The next poll tries again. Without the mark, a rebuild would not set this data aside.
      this.#isComplete = false;
    }
    return true;
  }
}
