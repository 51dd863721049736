import { concatBytes } from '../../../base/bytes.ts';
import {
  ResponseHeader,
  wireHeaderBytes,
  wirePayloadBytesMax,
} from '../../../mysql-bridge/formats/protocol/constants.ts';

/** Enough to read the status flags of an OK after its two numbers: 1 + 9 + 9 + 2 bytes. */
const headBytesMax = 24;
/** A packet that begins like an OK is shown whole up to this size, with its session changes. */
const okBytesMax = 64 * 1024;
const nothing: Uint8Array = new Uint8Array();

/**
 * Walks over the packets of a byte stream: it finds where each packet begins, shows its first
 * bytes, and steps over the rest. A packet longer than one wire packet (16 MiB) is one packet here.
 * When a chunk ends inside the bytes that must be shown, they wait for the next chunk.
 *
 * ```text
 * load(chunk); while (next()) { … read length, sequence, head … }; walked
 * ```
 */
export class PacketWalker {
  /** Payload length of the first wire packet of the packet found; `0xffffff` when it goes on. */
  length = 0;
  /** Sequence number of the latest wire packet seen. */
  sequence = 0;
  /** The packet's first bytes, at least `min(length, 24)` of them, lie here from `headAt` on. */
  head: Uint8Array = nothing;
  headAt = 0;

  #offset = 0;
  /** Payload bytes of the current wire packet still to be stepped over. */
  #payloadLeft = 0;
  /** The current wire packet was full, so the next one continues the same packet. */
  #isContinued = false;

  /** Valid once `next` has returned false: the bytes walked so far end exactly after a packet. */
  get isAtBoundary(): boolean {
    return this.#payloadLeft === 0 && !this.#isContinued;
  }

  /** Valid once `next` has returned false: the bytes since `load`, without those that wait. */
  get walked(): Uint8Array {
    return this.#offset === this.head.length ? this.head : this.head.subarray(0, this.#offset);
  }

  /** The first byte of the packet, or -1 if it is empty. */
  get code(): number {
    return this.length === 0 ? -1 : (this.head[this.headAt] ?? -1);
  }

  /** The packet's payload; null unless all of it is here. */
  get payload(): Uint8Array | null {
    const end = this.headAt + this.length;
    return end > this.head.length || this.#isContinued
      ? null
      : this.head.subarray(this.headAt, end);
  }

  load(chunk: Uint8Array): void {
    const isWaiting = this.#offset < this.head.length;
    this.head = isWaiting ? concatBytes([this.head.subarray(this.#offset), chunk]) : chunk;
    this.#offset = 0;
  }

  /** Finds the next packet; false when the chunk is used up. */
  next(): boolean {
    const chunk = this.head;
    for (;;) {
      const skipped = Math.min(this.#payloadLeft, chunk.length - this.#offset);
      this.#payloadLeft -= skipped;
      this.#offset += skipped;
      const at = this.#offset;
      const available = chunk.length - at - wireHeaderBytes;
      if (available < 0) return false;
      const length = (chunk[at] ?? 0) | ((chunk[at + 1] ?? 0) << 8) | ((chunk[at + 2] ?? 0) << 16);
      const wasContinued = this.#isContinued;
      if (available < length && !wasContinued && this.#mustWait(length, available)) return false;
      this.#offset = at + wireHeaderBytes;
      this.#payloadLeft = length;
      this.#isContinued = length === wirePayloadBytesMax;
      this.sequence = chunk[at + 3] ?? 0;
      if (wasContinued) continue;
      this.headAt = this.#offset;
      this.length = length;
      return true;
    }
  }

  #mustWait(length: number, available: number): boolean {
    const code = this.head[this.#offset + wireHeaderBytes];
    const mayBeOk = code === ResponseHeader.ok || code === ResponseHeader.eof;
    return available < headBytesMax || (mayBeOk && length <= okBytesMax);
  }
}
