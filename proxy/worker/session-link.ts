import { Duplex } from 'node:stream';
import { emitDirectly, mayWriteDirectly } from '../../base/direct-socket.ts';
import type { HeartbeatLink, SessionSocket } from './session-socket.ts';

/** The link between two nodes, as its session uses it. */
export interface Carrier {
  /** The node at the other end. */
  readonly peer: string;
  readonly maySend: boolean;
  send(chunks: readonly Uint8Array[]): void;
  /** The session has read what it was given. */
  readMore(): void;
  /** The session sends nothing more, but still reads. */
  finish(): void;
  /** The session has ended. */
  release(): void;
  cut(): void;
}

/**
 * The connection of one forwarded session, at either node. It fails with an error if the other node
 * falls silent, or goes away without a goodbye. After its end it has no way to reach the link,
 * which may carry another session by then.
 */
export class SessionLink extends Duplex implements SessionSocket {
  #carrier: Carrier | null = null;
  /** Completes the write that waits until the other node takes more. */
  #onWritable: (() => void) | null = null;
  #hasEnded = false;
  #arrivals = 0;

  constructor() {
    super({ allowHalfOpen: false });
  }

  get link(): HeartbeatLink | undefined {
    if (this.#carrier === null) return undefined;
    const { peer } = this.#carrier;
    return { peer, arrivals: () => this.#arrivals, cut: () => this.#carrier?.cut() };
  }

  /** Bytes pass the stream's buffer only if they must wait. */
  override write(bytes: Uint8Array): boolean {
    if (!mayWriteDirectly(this) || this.#carrier?.maySend !== true) return super.write(bytes);
    this.#carrier.send([bytes]);
    return true;
  }

  destroySoon(): void {
    this.end(() => this.destroy());
  }

  /** Unlike the timeout of a socket, it does not begin again with each heartbeat. */
  setTimeout(ms: number, callback: () => void): void {
    const timer = setTimeout(callback, ms);
    this.once('close', () => clearTimeout(timer));
  }

  override _read(): void {
    this.#carrier?.readMore();
  }

  override _writev(writes: readonly { readonly chunk: Buffer }[], done: () => void): void {
    this.#carrier?.send(writes.map(({ chunk }) => chunk));
    this.#onWritable = done;
    this.continueWriting();
  }

  override _final(done: () => void): void {
    this.#carrier?.finish();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    const carrier = this.#carrier;
    this.#carrier = null;
    if (error === null) carrier?.release();
    else carrier?.cut();
    done(error);
  }

  // The methods that the link calls.

  attach(carrier: Carrier): void {
    this.#carrier = carrier;
  }

  countArrival(): void {
    this.#arrivals += 1;
  }

  deliver(data: Uint8Array): void {
    if (emitDirectly(this, data)) this._read();
    else this.push(data);
  }

  continueWriting(): void {
    const done = this.#onWritable;
    if (done === null || this.#carrier?.maySend === false) return;
    this.#onWritable = null;
    done();
  }

  /** The other node has said goodbye. The session may still read what has arrived. */
  detach(): void {
    this.#carrier = null;
    this.#hasEnded = true;
    this.push(null);
    this.continueWriting();
  }

  fail(error?: Error): void {
    this.#carrier = null;
    if (!this.#hasEnded) this.destroy(error ?? new Error('the other node was lost'));
  }
}
