import { totalLength } from '../../base/bytes.ts';
import { soon } from '../../base/soon.ts';
import type { Message } from '../core/messages.ts';
import { IntroductionGate } from './introduction-gate.ts';
import type { TransportLimits } from './limits.ts';
import { encodeFrame, wireBytes } from './wire-codec.ts';

export interface SendQueueOptions {
  readonly limits: TransportLimits;
  /** Hands a frame to the stream; false when the next should wait for `resume`. */
  readonly write: (frame: readonly Uint8Array[]) => boolean;
  /** A single message larger than the other side accepts was dropped. */
  readonly onOversize: (bytes: number) => void;
}

interface Waiting {
  readonly message: Message;
  readonly bytes: number;
}

/**
 * Batches the messages for one connection. Those of one turn of the event loop share a frame, and
 * so do those that pile up while the socket is full. A full queue drops the new message, and Raft
 * sends it again.
 */
export class SendQueue {
  readonly #options: SendQueueOptions;
  readonly #gate = new IntroductionGate();
  #waiting: Waiting[] = [];
  #bytes = 0;
  #isBlocked = false;
  #isFlushDue = false;
  #isClosed = false;

  constructor(options: SendQueueOptions) {
    this.#options = options;
  }

  get length(): number {
    return this.#waiting.length;
  }

  /**
   * Returns false if the message was dropped. Only appends with entries are subject to the byte
   * limit, because votes and heartbeats are small and urgent.
   */
  push(message: Message): boolean {
    const { queueMessagesMax, queueBytesMax } = this.#options.limits;
    const bytes = wireBytes(message);
    const carriesEntries = message.kind === 'append-request' && message.entries.length > 0;
    if (this.#isClosed || this.#waiting.length >= queueMessagesMax) return false;
    // One message may always wait, however large.
    const isFull = this.#waiting.length > 0 && this.#bytes + bytes > queueBytesMax;
    if (carriesEntries && isFull) return false;
    if (!this.#gate.admits(message)) return false;
    this.#waiting.push({ message, bytes });
    this.#bytes += bytes;
    this.#flushSoon();
    return true;
  }

  /** Called when the socket has drained. */
  resume(): void {
    this.#isBlocked = false;
    this.flush();
  }

  close(): void {
    this.#isClosed = true;
    this.#waiting = [];
    this.#bytes = 0;
  }

  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    soon(() => {
      this.#isFlushDue = false;
      this.flush();
    });
  }

  flush(): void {
    while (this.#waiting.length > 0 && !this.#isBlocked) {
      const messages = this.#takeBatch();
      const frame = encodeFrame(messages);
      const bytes = totalLength(frame);
      if (bytes > this.#options.limits.frameBytesMax) {
        this.#options.onOversize(bytes);
        continue;
      }
      this.#isBlocked = !this.#options.write(frame);
    }
  }

  #takeBatch(): readonly Message[] {
    const { batchBytesMax } = this.#options.limits;
    let bytes = 0;
    let count = 0;
    for (const waiting of this.#waiting) {
      if (count > 0 && bytes + waiting.bytes > batchBytesMax) break;
      bytes += waiting.bytes;
      count += 1;
    }
    const batch = this.#waiting;
    this.#waiting = count === batch.length ? [] : batch.splice(count);
    this.#bytes -= bytes;
    return batch.map(({ message }) => message);
  }
}
