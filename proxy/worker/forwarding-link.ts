import type { Socket } from 'node:net';
import { assertNever } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { heartbeatMs, type LinkEvent, LinkHeartbeats } from '../core/wire/link-heartbeats.ts';
import type { Carrier, SessionLink } from './session-link.ts';

export interface HeartbeatOptions {
  readonly peer: string;
  readonly clock: Clock;
  readonly silenceMs: number;
  /** See `LinkHeartbeats.tick`. */
  hasOutageEnded(): boolean;
  /** Not called for an idle link. */
  onSilent(): void;
}

export interface ReuseEvents {
  /** Both ends have said goodbye. */
  onIdle(): void;
  /** The other node begins a session with this PROXY header. Call `carry` or `cut`. */
  onOpen(header: Uint8Array): void;
  onLost(): void;
}

/** A connection between two nodes, which carries one session at a time. */
export class ForwardingLink implements Carrier {
  readonly socket: Socket;
  readonly peer: string;
  /** Null during the TLS handshake, and once the link is lost. */
  reuse: ReuseEvents | null = null;
  readonly #heartbeats: LinkHeartbeats;
  #session: SessionLink | null = null;
  /** Gives the session another link. */
  #beginAgain: (() => void) | null = null;
  #onAnswered: (() => void) | null = null;
  #isOver = false;

  constructor(socket: Socket, options: HeartbeatOptions) {
    this.socket = socket;
    this.peer = options.peer;
    this.#heartbeats = new LinkHeartbeats(options.silenceMs);
    this.#startHeartbeats(options);
    socket.on('data', (bytes: Uint8Array) => this.#receive(bytes));
    socket.on('drain', () => this.#session?.continueWriting());
    socket.on('end', () => this.cut());
    socket.on('error', (error) => this.cut(error));
    socket.on('close', () => this.cut());
  }

  get maySend(): boolean {
    return this.#heartbeats.maySend;
  }

  #startHeartbeats({ clock, hasOutageEnded, onSilent }: HeartbeatOptions): void {
    const heartbeats = this.#heartbeats;
    const stop = clock.every(heartbeatMs, () => {
      const heartbeat = heartbeats.tick(hasOutageEnded());
      if (heartbeat !== 'silent') return this.#write(heartbeat);
      if (!heartbeats.isIdle) onSilent();
      this.cut();
    });
    this.socket.once('close', stop);
  }

  /** Takes the session whose PROXY header has passed. */
  carry(session: SessionLink): void {
    this.#session = session;
    session.attach(this);
  }

  /** Begins a session on an idle link. See `LinkHeartbeats.mayBeginAgain`. */
  open(session: SessionLink, header: Uint8Array, beginAgain: () => void): void {
    this.#beginAgain = beginAgain;
    this.carry(session);
    this.#write(this.#heartbeats.open(header));
  }

  /** Calls back once `open` has been answered, at either end, or the link has failed. */
  whenAnswered(callback: () => void): void {
    this.#onAnswered = callback;
  }

  /** Tells the other node that its session has begun. */
  answer(): void {
    this.#write(this.#heartbeats.answer());
  }

  send(chunks: readonly Uint8Array[]): void {
    const pieces: Uint8Array[] = [];
    for (const chunk of chunks) pieces.push(...this.#heartbeats.send(chunk));
    this.#write(Buffer.concat(pieces));
  }

  readMore(): void {
    const heartbeats = this.#heartbeats;
    for (let frame = heartbeats.credit(); frame; frame = heartbeats.credit()) this.#write(frame);
  }

  finish(): void {
    this.#write(this.#heartbeats.goodbye());
  }

  release(): void {
    this.#session = null;
    // A handshake that nobody waits for may never end.
    if (this.reuse === null) this.cut();
    else this.finish();
  }

  /** Ends an idle link. Its last goodbye still goes out. */
  close(): void {
    this.#isOver = true;
    this.socket.destroySoon();
  }

  /** Breaks the link without a goodbye. */
  cut(error?: Error): void {
    const session = this.#session;
    const beginAgain = this.#heartbeats.mayBeginAgain ? this.#beginAgain : null;
    this.#session = null;
    this.#isOver = true;
    this.socket.destroy();
    this.#answered();
    this.reuse?.onLost();
    this.reuse = null;
    if (session === null) return;
    if (beginAgain === null) session.fail(error);
    else beginAgain();
  }

  #receive(bytes: Uint8Array): void {
    const heartbeats = this.#heartbeats;
    if (this.#isOver) return;
    this.#session?.countArrival();
    heartbeats.receive(bytes);
    for (let event = heartbeats.next(); event && !this.#isOver; event = heartbeats.next())
      this.#take(event);
    if (!heartbeats.isUnanswered) this.#answered();
    this.#session?.continueWriting();
  }

  #take(event: LinkEvent): void {
    switch (event.kind) {
      case 'data':
        this.#session?.deliver(event.bytes);
        break;
      case 'goodbye':
        this.#endSession();
        break;
      case 'open':
        if (this.reuse === null) this.cut();
        else this.reuse.onOpen(event.header);
        break;
      case 'invalid':
        this.cut();
        break;
      default:
        assertNever(event);
    }
  }

  #endSession(): void {
    const session = this.#session;
    this.release();
    this.#answered();
    session?.detach();
    this.reuse?.onIdle();
  }

  #write(bytes: Uint8Array | null): void {
    if (bytes && this.socket.writable) this.socket.write(bytes);
    if (!this.#heartbeats.isUnanswered) this.#answered();
  }

  #answered(): void {
    this.#onAnswered?.();
    this.#onAnswered = null;
    this.#beginAgain = null;
  }
}
