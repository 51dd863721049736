import { crc32 } from '../../../base/crc32.ts';
import { eventChecksumBytes } from '../../formats/binlog/event-header.ts';
import type { FeedOutput } from '../source/event-feed.ts';

/** Sends an event on while it arrives, so that a row of a gigabyte is never held in memory. */
export class PassingEvent {
  readonly #output: Pick<FeedOutput, 'write'>;
  /** Bytes before the checksum that are still to come. */
  #left: number;
  /** The checksum so far; null if the event is unchanged and keeps its own. */
  #checksum: number | null;

  constructor(output: Pick<FeedOutput, 'beginEvent' | 'write'>, size: number, isChanged: boolean) {
    this.#output = output;
    this.#left = size - eventChecksumBytes;
    this.#checksum = isChanged ? 0 : null;
    output.beginEvent(size);
  }

  write(bytes: Uint8Array): void {
    if (this.#checksum === null) {
      this.#output.write(bytes);
      return;
    }
    const covered = bytes.subarray(0, this.#left);
    if (covered.length === 0) return;
    this.#checksum = crc32(covered, this.#checksum);
    this.#left -= covered.length;
    this.#output.write(covered);
    if (this.#left > 0) return;
    const checksum = Buffer.allocUnsafe(eventChecksumBytes);
    checksum.writeUInt32LE(this.#checksum);
    this.#output.write(checksum);
  }
}
