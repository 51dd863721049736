import { setU32 } from '../../../base/bytes.ts';
import { crc32 } from '../../../base/crc32.ts';
import { eventChecksumBytes } from '../../formats/binlog/event-header.ts';
import type { EventSlice } from '../../formats/binlog/payload-reader.ts';

/** Where a transaction lies in a file of the binlog port. */
export interface Placement {
  readonly offset: number;
  /** The position of its last event, even if the sizes of its events add up to another. */
  readonly end: number;
  /** Events that end at or before this position are left out. */
  readonly from: number;
  /** Whether positions beyond 4 GiB wrap around. Otherwise they are 0, which names no event. */
  readonly wraps: boolean;
}

const logPosOffset = 13;
const logPosMax = 0xffff_ffff;

/**
 * Gives the events of one transaction their positions, and the checksums that go with them. It
 * works slice by slice, and copies only those of events whose position changes.
 */
export class EventPlacer {
  readonly #placement: Placement;
  #transactionLeft: number;
  #eventEnd: number;
  #eventLeft = 0;
  /** The checksum so far of an event whose position changes; null for any other. */
  #checksum: number | null = null;

  constructor(placement: Placement, transactionBytes: number) {
    this.#placement = placement;
    this.#transactionLeft = transactionBytes;
    this.#eventEnd = placement.offset;
  }

  /** Returns as many bytes as the slice has, or null if its event is left out. */
  place({ header, bytes, isFirst }: EventSlice): Uint8Array | null {
    if (isFirst) {
      this.#transactionLeft -= header.eventSize;
      this.#eventLeft = header.eventSize;
      this.#eventEnd =
        this.#transactionLeft === 0 ? this.#placement.end : this.#eventEnd + header.eventSize;
      this.#checksum = header.logPos === this.#logPos ? null : 0;
    }
    if (this.#eventEnd <= this.#placement.from) return null;
    if (this.#checksum === null) return bytes;
    const copy = new Uint8Array(bytes);
    if (isFirst) setU32(copy, logPosOffset, this.#logPos);
    // A fragment can end inside the checksum, which then began before this slice.
    const checksumAt = this.#eventLeft - eventChecksumBytes;
    if (checksumAt > 0)
      this.#checksum = crc32(copy, this.#checksum, Math.min(checksumAt, copy.length));
    for (let at = Math.max(checksumAt, 0); at < copy.length; at += 1)
      copy[at] = this.#checksum >>> (8 * (at - checksumAt));
    this.#eventLeft -= copy.length;
    return copy;
  }

  get #logPos(): number {
    return this.#placement.wraps || this.#eventEnd <= logPosMax ? this.#eventEnd >>> 0 : 0;
  }
}
