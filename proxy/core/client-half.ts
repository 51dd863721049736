import type { ToldError } from './client-error.ts';
import type { AdmissionVerdict, SessionEffect } from './session-types.ts';
import { ClientStream } from './wire/client-stream.ts';
import type { Run } from './wire/wire-cutter.ts';

/**
 * The client's side of a session: what it has sent and is still to be taken, and which packet
 * number it expects next. It knows nothing of a server, so it can outlive one.
 */
export class ClientHalf {
  readonly stream: ClientStream;
  /** The number of the latest wire packet to or from the client; -1 before the first. */
  lastSequence = -1;
  /** Why the latest command was not admitted; null if it was. */
  refusal: ToldError | null = null;
  readonly #emit: (effect: SessionEffect) => void;

  constructor(queuedBytesMax: number, emit: (effect: SessionEffect) => void) {
    this.stream = new ClientStream(queuedBytesMax);
    this.#emit = emit;
  }

  get nextSequence(): number {
    return (this.lastSequence + 1) & 0xff;
  }

  /** The client has sent nothing that waits. */
  get isSilent(): boolean {
    return this.stream.peek() === null;
  }

  /**
   * Takes the next run; null if there is none yet, or if its command must wait. `admit` is given
   * where a command begins.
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

  sendError(error: ToldError): void {
    this.#emit({ kind: 'error', ...error, sequence: this.nextSequence });
  }

  /** Stops reading a client that sends too far ahead, and starts again once that is taken. */
  balance(): void {
    const isRead = this.stream.balance();
    if (isRead !== null) this.#emit({ kind: 'read-client', on: isRead });
  }
}
