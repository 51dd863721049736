import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import type { Clock } from '../../base/clock.ts';
import { emitDirectly, mayWriteDirectly } from '../../base/direct-socket.ts';
import { goodbyeFrame, heartbeatMs, LinkHeartbeats } from '../core/wire/link-heartbeats.ts';
import type { HeartbeatLink, SessionSocket } from './session-socket.ts';

export interface HeartbeatOptions {
  readonly peer: string;
  readonly clock: Clock;
  readonly silenceMs: number;
  /** See `LinkHeartbeats.tick`. */
  hasOutageEnded(): boolean;
  onSilent(): void;
}

/**
 * The connection of a forwarded session, at either node. It fails with an error if the other node
 * falls silent, or goes away without a goodbye. Version 0.4.0 has no heartbeats, so until they are
 * started, bytes pass as they are.
 */
export class SessionLink extends Duplex implements SessionSocket {
  link: HeartbeatLink | undefined;
  readonly #socket: Socket;
  #heartbeats: LinkHeartbeats | null = null;
  /** Completes the write that waits until the other node takes more. */
  #onWritable: (() => void) | null = null;
  #hasEnded = false;
  #arrivals = 0;

  constructor(socket: Socket) {
    super({ allowHalfOpen: false });
    this.#socket = socket;
    socket.on('data', (bytes: Uint8Array) => this.#receive(bytes));
    socket.on('drain', () => this.#continueWriting());
    socket.on('end', () => (this.#heartbeats === null ? this.#endReading() : this.#fail()));
    socket.on('error', (error) => this.#fail(error));
    socket.on('close', () => this.#fail());
  }

  get isBroken(): boolean {
    return this.errored !== null;
  }

  /** Call this before the first bytes of the session. */
  startHeartbeats({ peer, clock, silenceMs, hasOutageEnded, onSilent }: HeartbeatOptions): void {
    const heartbeats = new LinkHeartbeats(silenceMs);
    this.#heartbeats = heartbeats;
    this.link = { peer, arrivals: () => this.#arrivals, cut: () => void this.#socket.destroy() };
    const stop = clock.every(heartbeatMs, () => {
      const heartbeat = heartbeats.tick(hasOutageEnded());
      if (heartbeat !== 'silent') return this.#send(heartbeat);
      onSilent();
      this.#socket.destroy();
    });
    this.#socket.once('close', stop);
  }

  /** Bytes pass the stream's buffer only if they must wait. */
  override write(bytes: Uint8Array): boolean {
    if (!mayWriteDirectly(this) || this.#heartbeats?.maySend !== true) return super.write(bytes);
    this.#send(Buffer.concat(this.#heartbeats.send(bytes)));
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
    const heartbeats = this.#heartbeats;
    if (heartbeats === null) this.#socket.resume();
    else
      for (let frame = heartbeats.credit(); frame; frame = heartbeats.credit()) this.#send(frame);
  }

  override _writev(writes: readonly { readonly chunk: Buffer }[], done: () => void): void {
    const pieces: Uint8Array[] = [];
    for (const { chunk } of writes) pieces.push(...(this.#heartbeats?.send(chunk) ?? [chunk]));
    this.#send(Buffer.concat(pieces));
    this.#onWritable = done;
    this.#continueWriting();
  }

  override _final(done: () => void): void {
    if (this.#heartbeats !== null) this.#send(goodbyeFrame);
    this.#socket.end(() => done());
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (error !== null || this.#heartbeats === null) this.#socket.destroy();
    else this.#hangUp();
    done(error);
  }

  #receive(bytes: Uint8Array): void {
    if (this.#hasEnded || this.destroyed) return;
    if (this.#heartbeats === null) {
      if (!this.push(bytes)) this.#socket.pause();
      return;
    }
    this.#arrivals += 1;
    for (const data of this.#heartbeats.receive(bytes)) this.#deliver(data);
    if (this.#heartbeats.hasPeerLeft) {
      this.#endReading();
      this.#hangUp();
    }
    this.#continueWriting();
  }

  #deliver(data: Uint8Array): void {
    if (emitDirectly(this, data)) this._read();
    else this.push(data);
  }

  #send(bytes: Uint8Array): void {
    if (this.#socket.writable) this.#socket.write(bytes);
  }

  #continueWriting(): void {
    const done = this.#onWritable;
    if (done === null || !(this.#heartbeats?.maySend ?? !this.#socket.writableNeedDrain)) return;
    this.#onWritable = null;
    done();
  }

  /** The socket closes when the other node has done the same, or is silent. */
  #hangUp(): void {
    this.#send(goodbyeFrame);
    this.#socket.end();
  }

  #endReading(): void {
    this.#hasEnded = true;
    this.push(null);
  }

  /** After a proper end, the session may still read what has arrived. */
  #fail(error?: Error): void {
    if (this.#hasEnded || this.destroyed) return;
    this.destroy(error ?? new Error('the other node was lost'));
  }
}
