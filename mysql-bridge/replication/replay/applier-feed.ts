import { assert } from '../../../base/assert.ts';
import type { EntryPayload } from '../../formats/binlog/entry-payload.ts';
import type { Gtid } from '../../formats/binlog/gtid.ts';
import { GtidSet } from '../../formats/binlog/gtid-set.ts';
import { type EventSlice, PayloadReader } from '../../formats/binlog/payload-reader.ts';
import { waitingFor } from '../source/applier-window.ts';
import type { EventFeed } from '../source/event-feed.ts';
import { rowsHeadBytes } from './built-events.ts';
import type { ReplayDecision } from './decisions/decision.ts';
import { replacementEvents } from './decisions/decision-events.ts';
import { FedTransaction, type FeedParts } from './fed-transaction.ts';
import type { PassingEvent } from './passing-event.ts';
import { plainTransaction } from './plain-transaction.ts';
import { RelayWindow } from './relay-window.ts';
import type { CarefulTry } from './row-rewriter.ts';
import { loggedZoneOf } from './settings/row-settings.ts';

/** The shortcut for plain transactions copies their rows, which does not pay for larger ones. */
const plainBytesMax = 64 * 1024;

export interface ApplierFeedOptions extends FeedParts {
  readonly carefulTryOf: (gtid: Gtid) => CarefulTry | null;
  /** What an operator has decided to apply in place of this transaction. */
  readonly decisionOf: (gtid: Gtid, index: number) => Promise<ReplayDecision | null>;
  /** Preparing this transaction has failed, which ends the feed. */
  readonly onFault: (gtid: Gtid) => void;
  readonly isUnread: (gtid: Gtid) => boolean;
  readonly close: () => void;
}

/** Cuts the payloads of one dump into events, and holds only those that have to be read. */
export class ApplierFeed implements EventFeed {
  readonly #options: ApplierFeedOptions;
  readonly #reader = new PayloadReader();
  readonly #window = new RelayWindow();
  #transaction: FedTransaction | 'sent' | null = null;
  /** What happens to the current event; null until enough of it has arrived. */
  #event: PassingEvent | HeldEvent | null = null;
  /** What has arrived of it until then. */
  #start: Uint8Array[] = [];
  /** The sequence number of the last transaction that all later ones wait for; 0 for none. */
  #barrier = 0;
  #lastSent: Gtid | null = null;

  constructor(options: ApplierFeedOptions) {
    this.#options = options;
  }

  async send(logged: EntryPayload, index: number): Promise<void> {
    const { output, catalog } = this.#options;
    const payload = this.#afterBarrier(logged);
    if (payload.fragment === 0) this.#transaction = await this.#begin(payload, index);
    const transaction = this.#transaction;
    assert(transaction !== null, 'a transaction begins with its first fragment');
    if (transaction !== 'sent') await this.#continue(transaction, payload);
    if (payload.isFinal) this.#lastSent = payload.gtid;
    if (output.isFull()) await output.flush();
    const awaited = this.#window.sent(payload);
    if (awaited === null) return;
    do await output.flush();
    while (!(await catalog.hasApplied(GtidSet.of(awaited))));
  }

  /** Waits a second at most for the server to apply the transactions that were sent in full. */
  async catchUp(): Promise<void> {
    if (this.#lastSent === null) return;
    await this.#options.output.flush();
    await this.#options.catalog.hasApplied(GtidSet.of(this.#lastSent));
  }

  close(): void {
    this.#options.close();
  }

  /** Numbers begin again with each binlog file, and the applier waits there by itself. */
  #afterBarrier(payload: EntryPayload): EntryPayload {
    const barrier = this.#barrier;
    return barrier === 0
      ? payload
      : waitingFor(payload, (before) => (barrier > before ? 0 : barrier));
  }

  async #begin(payload: EntryPayload, index: number): Promise<FedTransaction | 'sent'> {
    const { output, catalog, carefulTryOf, decisionOf } = this.#options;
    while (!catalog.isCurrent) {
      await output.flush();
      await catalog.catchUp();
    }
    const decision = await decisionOf(payload.gtid, index);
    if (decision !== null) {
      this.#write(replacementEvents(payload.events, decision));
      catalog.expect(GtidSet.of(payload.gtid));
      return 'sent';
    }
    const careful = carefulTryOf(payload.gtid);
    const isSmall = payload.isFinal && payload.events.length <= plainBytesMax;
    if (careful === null && isSmall && this.#sendPlain(payload)) return 'sent';
    const mayUseSql =
      careful === null ? catalog.mayNeedSql(payload.events) : careful.form.sql !== 'never';
    const isUnread = this.#options.isUnread(payload.gtid);
    return new FedTransaction(this.#options, index, { careful, mayUseSql, isUnread });
  }

  /** False if the transaction is not plain. Then nothing was sent. */
  #sendPlain({ events }: EntryPayload): boolean {
    const { catalog, hints } = this.#options;
    const plain = plainTransaction(joined([events]), (map) => catalog.cached(map));
    if (plain === null) return false;
    const zone = loggedZoneOf(plain.begin.statusVariables);
    if (zone !== null) hints.recordNamed(plain.begin.threadId, zone);
    this.#write(plain.events);
    return true;
  }

  #write(events: readonly Uint8Array[]): void {
    const { output } = this.#options;
    for (const event of events) {
      output.beginEvent(event.length);
      output.write(event);
    }
  }

  async #continue(transaction: FedTransaction, payload: EntryPayload): Promise<void> {
    try {
      for (const slice of this.#reader.read(payload)) await this.#take(slice, transaction);
    } catch (thrown) {
      this.#options.onFault(payload.gtid);
      throw thrown;
    }
    if (!payload.isFinal) return;
    transaction.sendStatement();
    if (transaction.hasStatement) this.#options.catalog.expect(GtidSet.of(payload.gtid));
    this.#barrier = transaction.barrier ?? this.#barrier;
    this.#transaction = null;
  }

  async #take({ header, bytes, isLast }: EventSlice, transaction: FedTransaction): Promise<void> {
    if (this.#event !== null) this.#event.write(bytes);
    else {
      this.#start.push(bytes);
      const start = joined(this.#start);
      if (start.length < rowsHeadBytes && !isLast) return;
      this.#start = [];
      this.#event = transaction.needsWhole(header, start)
        ? new HeldEvent(start, header.eventSize)
        : await transaction.pass(header, start);
    }
    if (!isLast) return;
    const event = this.#event;
    this.#event = null;
    if (event instanceof HeldEvent) await transaction.take(header, event.bytes);
  }
}

/** Collects an event that must be read. It is copied as it arrives, and so is held only once. */
class HeldEvent {
  readonly bytes: Buffer;
  #length: number;

  constructor(start: Buffer, size: number) {
    this.bytes = start.length === size ? start : Buffer.allocUnsafe(size);
    this.#length = start.length === size ? size : start.copy(this.bytes);
  }

  write(bytes: Uint8Array): void {
    this.bytes.set(bytes, this.#length);
    this.#length += bytes.length;
  }
}

function joined(parts: readonly Uint8Array[]): Buffer {
  const [only] = parts;
  if (only === undefined || parts.length > 1) return Buffer.concat(parts);
  return Buffer.from(only.buffer, only.byteOffset, only.length);
}
