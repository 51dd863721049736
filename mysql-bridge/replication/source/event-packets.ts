import { assert } from '../../../base/assert.ts';
import type { EntryPayload } from '../../formats/binlog/entry-payload.ts';
import { PayloadReader } from '../../formats/binlog/payload-reader.ts';
import { ResponseHeader } from '../../formats/protocol/constants.ts';
import type { PacketWriter } from '../../formats/protocol/packet-writer.ts';
import { EventPlacer, type Placement } from './event-placer.ts';

const okByte = Uint8Array.of(ResponseHeader.ok);

/**
 * Encodes events as the packets of a dump: a zero byte, and then one event. Payload bytes pass
 * through slice by slice, so memory does not grow with the size of events or transactions (H19).
 */
export class EventPackets {
  readonly #writer: PacketWriter;
  readonly #reader = new PayloadReader();
  #placer: EventPlacer | null = null;

  constructor(writer: PacketWriter) {
    this.#writer = writer;
  }

  get isBetweenTransactions(): boolean {
    return this.#reader.isBetweenTransactions;
  }

  /** Encodes a generated event, such as a heartbeat. It is allowed only between transactions. */
  event(event: Uint8Array): Uint8Array[] {
    assert(this.isBetweenTransactions, 'nothing is put inside a transaction');
    return [...this.begin(event.length), ...this.#writer.part(event)];
  }

  /** Says where the next transaction lies. With null, its events keep the positions they have. */
  place(placement: Placement | null, transactionBytes: number): void {
    this.#placer = placement && new EventPlacer(placement, transactionBytes);
  }

  /**
   * The events of the next payload of a transaction. Throws `BinlogError` when it does not follow
   * the one before.
   */
  payload(payload: EntryPayload): Uint8Array[] {
    const parts: Uint8Array[] = [];
    for (const slice of this.#reader.read(payload)) {
      const bytes = this.#placer === null ? slice.bytes : this.#placer.place(slice);
      if (bytes === null) continue;
      if (slice.isFirst) parts.push(...this.begin(slice.header.eventSize));
      parts.push(...this.#writer.part(bytes));
    }
    return parts;
  }

  /** Opens the packet of an event. Its bytes must follow through the writer. */
  begin(eventSize: number): Uint8Array[] {
    return [...this.#writer.begin(okByte.length + eventSize), ...this.#writer.part(okByte)];
  }
}
