import { type Entry, EntryKind } from '../../../raft/core/entry.ts';
import { decodeEntryPayload } from '../../formats/binlog/entry-payload.ts';
import type { Gtid } from '../../formats/binlog/gtid.ts';
import { findStatementEvent } from './read-statement.ts';

export interface AccountChangesOptions {
  readonly ledger: {
    readonly ledgerIndex: number;
    hasTransaction(gtid: Gtid): boolean;
  };
  /** The server has applied the log up to here. */
  readonly appliedIndex: () => number;
  /** Is called before a change can take effect for a login. */
  readonly onChange: () => void;
}

/** How a table map names the schema `mysql`: a length, the name, and a zero. */
const systemSchema = Buffer.from('\x05mysql\0', 'latin1');

/**
 * Says when the local server's answer to a login may change, so that the proxy can remember it in
 * between. A primary's transaction is seen before it is acknowledged, and a replica's before it is
 * fed to the server. No text is read: every statement counts, and every write to a system table.
 */
export class AccountChanges {
  readonly #options: AccountChangesOptions;
  /** The ledger has shown its entries up to here. */
  #seenIndex: number;
  /** No later entry that the ledger has shown can change an account. */
  #newestIndex: number;
  /** The newest change that this primary has received, until the ledger has it. */
  #received: Gtid | null = null;
  #unloggedChanges = 0;

  constructor(options: AccountChangesOptions) {
    this.#options = options;
    this.#seenIndex = options.ledger.ledgerIndex;
    this.#newestIndex = options.ledger.ledgerIndex;
  }

  /** The server has all announced changes, so what is read from now on holds until the next. */
  get isSettled(): boolean {
    const { appliedIndex, ledger } = this.#options;
    if (this.#received !== null && ledger.hasTransaction(this.#received)) this.#received = null;
    const isUnderWay = this.#received !== null || this.#unloggedChanges > 0;
    return !isUnderWay && appliedIndex() >= Math.max(this.#newestIndex, 1);
  }

  /** Takes a transaction of the primary, before it is proposed. */
  receive(transaction: { readonly gtid: Gtid; readonly firstPayload: Uint8Array }): void {
    if (!mayChangeAccounts(transaction.firstPayload)) return;
    this.#received = transaction.gtid;
    this.#options.onChange();
  }

  /** Takes committed entries, as the ledger reads them. */
  take(entries: readonly Entry[]): void {
    const [first] = entries;
    if (first === undefined) return;
    this.advance(first.index - 1);
    this.#seenIndex += entries.length;
    const newest = entries.findLast(
      ({ kind, payload }) => kind === EntryKind.data && mayChangeAccounts(payload),
    );
    if (newest !== undefined) this.#announce(newest.index);
  }

  /** The ledger has reached this index. It shows no entries when it skips to a snapshot. */
  advance(index: number): void {
    if (index <= this.#seenIndex) return;
    this.#seenIndex = index;
    this.#announce(index);
  }

  /** The server has stopped. What it had received may never be committed. */
  serverStopped(): void {
    this.#received = null;
    this.#options.onChange();
  }

  /** Runs a change that does not pass through the log, such as `SET GLOBAL sql_mode`. */
  async during<Result>(change: () => Promise<Result>): Promise<Result> {
    this.#unloggedChanges += 1;
    this.#options.onChange();
    try {
      return await change();
    } finally {
      this.#unloggedChanges -= 1;
      // A session takes its settings when it connects, which may have been before the change.
      this.#options.onChange();
    }
  }

  #announce(index: number): void {
    this.#newestIndex = index;
    this.#options.onChange();
  }
}

/** True in doubt: for a fragment, and for a row that merely contains the schema's name. */
export function mayChangeAccounts(payload: Uint8Array): boolean {
  const { events, fragment, isFinal } = decodeEntryPayload(payload);
  if (fragment > 0 || !isFinal || findStatementEvent(events) !== null) return true;
  return Buffer.from(events.buffer, events.byteOffset, events.length).includes(systemSchema);
}
