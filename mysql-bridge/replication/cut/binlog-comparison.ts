import { bytesEqual } from '../../../base/bytes.ts';
import type { ScannedTransaction } from '../../formats/binlog/binlog-file-scan.ts';
import { afterCompletion } from '../../formats/binlog/completed-transaction.ts';
import { formatGtid, type Gtid } from '../../formats/binlog/gtid.ts';
import type { CutSource } from './saved-cuts.ts';

/** The result of looking up a GTID in the log. */
export type LoggedContent =
  /** The events as the primary sent them. Each chunk is valid until the next one is requested. */
  | { readonly kind: 'found'; readonly events: AsyncIterable<Uint8Array> | Iterable<Uint8Array> }
  /** The transaction was committed, but its entries have been compacted. */
  | { readonly kind: 'compacted' }
  /** The transaction does not come after the one that was looked up before it. */
  | { readonly kind: 'out-of-order' };

/** Looks up committed transactions. They must be requested in log order. */
export interface LoggedContents {
  find(gtid: Gtid): Promise<LoggedContent>;
}

/** The size of the read-ahead, because most transactions are small. */
const windowBytes = 256 * 1024;

/**
 * Compares the committed transactions of a binlog file with those of the same GTIDs in the log,
 * byte by byte and in order. Comparing GTIDs is not enough, because a server reuses them after a
 * reset. One statement may differ, if the leader has completed it.
 */
export class BinlogComparison {
  readonly #file: CutSource;
  readonly #logged: LoggedContents;
  #waiting: ScannedTransaction[] = [];
  #window: Uint8Array = new Uint8Array();
  #windowAt = 0;

  constructor(options: { readonly file: CutSource; readonly logged: LoggedContents }) {
    this.#file = options.file;
    this.#logged = options.logged;
  }

  /** Queues the file's next committed transaction for `check`. */
  take(transaction: ScannedTransaction): void {
    this.#waiting.push(transaction);
  }

  /**
   * Compares the queued transactions, and describes the first difference; null if there is none.
   */
  async check(): Promise<string | null> {
    const transactions = this.#waiting;
    this.#waiting = [];
    for (const transaction of transactions) {
      const difference = await this.#differenceOf(transaction);
      if (difference !== null) return `${formatGtid(transaction.gtid)} ${difference}`;
    }
    return null;
  }

  async #differenceOf({ gtid, start, end }: ScannedTransaction): Promise<string | null> {
    const logged = await this.#logged.find(gtid);
    if (logged.kind === 'compacted') return null;
    if (logged.kind === 'out-of-order') return isElsewhere;
    let at = Number(start);
    for await (const whole of logged.events) {
      const head = at === Number(start) ? await this.#read(at, whole.length) : null;
      const after = head && !bytesEqual(head, whole) ? afterCompletion(whole, head) : null;
      const chunk = whole.subarray(after?.logged);
      at += after?.written ?? 0;
      if (at + chunk.length > Number(end)) return isSomethingElse;
      if (!bytesEqual(await this.#read(at, chunk.length), chunk)) return isSomethingElse;
      at += chunk.length;
    }
    return at === Number(end) ? null : isSomethingElse;
  }

  /** Bytes of the file, fewer at its end. Valid until the next call. */
  async #read(at: number, length: number): Promise<Uint8Array> {
    const from = at - this.#windowAt;
    if (from < 0 || from + length > this.#window.length) {
      this.#window = await this.#fill(at, Math.max(length, windowBytes));
      this.#windowAt = at;
    }
    const offset = at - this.#windowAt;
    return this.#window.subarray(offset, offset + length);
  }

  async #fill(at: number, length: number): Promise<Uint8Array> {
    const buffer = new Uint8Array(length);
    let held = 0;
    while (held < length) {
      const { bytesRead } = await this.#file.read(buffer, held, length - held, at + held);
      if (bytesRead === 0) break;
      held += bytesRead;
    }
    return buffer.subarray(0, held);
  }
}

// A mark for a rebuild stores these texts, and `wereGtidsReset` of every release reads them.
const isElsewhere = 'is at another place of the log';
const isSomethingElse = 'is something else in the log: its GTID was handed out a second time';
