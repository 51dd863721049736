import type { ProxyClientError } from './client-error.ts';
import type { AdmissionVerdict, SessionEffect } from './session-types.ts';
import { ClientStream } from './wire/client-stream.ts';
import type { Run } from './wire/wire-cutter.ts';

/**
 * The client's side of a session: its unprocessed bytes, and the next sequence number that it
 * expects. This state does not depend on a server, so it survives a move to another server.
 */
export class ClientHalf {
  readonly stream: ClientStream;
  /** The number of the latest wire packet to or from the client; -1 before the first. */
  lastSequence = -1;
  /** Why the latest command was not admitted; null if it was. */
  refusal: ProxyClientError | null = null;
  readonly #emit: (effect: SessionEffect) => void;

  constructor(queuedBytesMax: number, emit: (effect: SessionEffect) => void) {
    this.stream = new ClientStream(queuedBytesMax);
    this.#emit = emit;
  }

  get nextSequence(): number {
    return (this.lastSequence + 1) & 0xff;
  }

  /** No bytes of the client are queued. */
  get isSilent(): boolean {
    return this.stream.peek() === null;
  }

  /**
   * Returns the next part of a packet; null if none has arrived, or if its command must wait. The
   * caller passes `admit` at the start of a command.
   */
  next(admit: ((run: Run) => AdmissionVerdict) | null): Run | null {
    const run = this.stream.next({ beginsCommand: admit !== null });
    if (run === null || admit === null) return run;
    const verdict = admit(run);
    if (verdict === 'wait') {
      this.stream.rewindCommand();
      return null;
    }
    this.refusal = verdict === 'pass' ? null : verdict;
    return run;
  }

  /** `sequence` is the number of the last packet that begins in `bytes`. */
  send(bytes: Uint8Array, sequence: number): void {
    this.lastSequence = sequence;
    this.#emit({ kind: 'to-client', bytes });
  }

  sendError(error: ProxyClientError): void {
    this.#emit({ kind: 'error', ...error, sequence: this.nextSequence });
  }

  /** Applies backpressure: pauses a client whose queue is full, and resumes it once that drains. */
  balance(): void {
    const isRead = this.stream.balance();
    if (isRead !== null) this.#emit({ kind: 'read-client', on: isRead });
  }
}
