import type { Socket } from 'node:net';
import { concatBytes, totalLength, utf8 } from '../../base/bytes.ts';
import { after, type Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { bypassStreams } from '../../base/direct-socket.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import { FrameKind, FrameReader, frameHeader, frameOf } from './frame-reader.ts';

/** A running peer sends several frames before it could time out. */
const pingsPerKeepalive = 2;
/** A peer times out after this many silent intervals, which is less than twice `keepaliveMs`. */
const silentIntervalsMax = 3;
/** Up to this size, copying the content costs less than writing a second buffer. */
const copiedBytesMax = 64 * 1024;
const reasonCharactersMax = 256;
const lingerMs = 1000;

export interface FrameConnectionOptions {
  readonly socket: Socket;
  readonly clock: Clock;
  /** The largest content the other side may send. */
  readonly contentBytesMax: number;
  /** Not called for `ping` and `ending` frames, or after the connection has ended. */
  readonly onFrame: (kind: number, content: Uint8Array) => void;
  /** Called when the socket has drained after `write` returned false. */
  readonly onDrain?: () => void;
  /** Called before `onEnd` if the other side has closed the connection, and not reset it. */
  readonly onClosedByPeer?: () => void;
  /** Called once. The socket is closed, or about to be. */
  readonly onEnd: (reason: string) => void;
}

/**
 * Sends and receives frames on one socket. The connection ends on a malformed frame, and when the
 * peer is silent, because a dead machine or a paused process does not close its sockets.
 */
export class FrameConnection {
  readonly #options: FrameConnectionOptions;
  readonly #reader: FrameReader;
  #isOver = false;
  #hasReceived = false;
  #hasWritten = false;
  #isReplyDue = false;
  #silentIntervals = 0;
  #stopTimer: () => void = () => undefined;

  constructor(options: FrameConnectionOptions) {
    this.#options = options;
    this.#reader = new FrameReader(options.contentBytesMax);
    const { socket, onDrain } = options;
    socket.on('data', (bytes: Uint8Array) => this.#receive(bytes));
    socket.on('error', (error) => this.destroy(messageOf(error) || `${codeOf(error)}`));
    socket.on('end', () => {
      if (!this.#isOver) options.onClosedByPeer?.();
      this.destroy('ended by the peer');
    });
    socket.on('close', () => {
      this.#stopTimer();
      this.destroy('closed');
    });
    if (onDrain !== undefined) socket.on('drain', onDrain);
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** The remote address, for log lines. */
  get peer(): string {
    const { remoteAddress, remotePort } = this.#options.socket;
    return `${remoteAddress}:${remotePort}`;
  }

  /** Raises the limit on incoming frames, once the peer has identified itself. */
  allow(contentBytesMax: number): void {
    this.#reader.contentBytesMax = contentBytesMax;
    bypassStreams(this.#options.socket, 32 * 1024);
  }

  /**
   * Returns false if the socket's buffer is full. This frame is still sent, but later messages
   * should wait in the `SendQueue`, where they can be batched.
   */
  write(kind: number, ...buffers: readonly Uint8Array[]): boolean {
    if (this.#isOver) return true;
    this.#hasWritten = true;
    const { socket } = this.#options;
    const bytes = totalLength(buffers);
    if (bytes <= copiedBytesMax) return socket.write(frameOf(kind, concatBytes(buffers)));
    socket.cork();
    let isWritable = socket.write(frameHeader(kind, bytes));
    for (const buffer of buffers) isWritable = socket.write(buffer);
    socket.uncork();
    return isWritable;
  }

  /**
   * Sends pings, and ends the connection when the peer is silent. It counts intervals instead of
   * time, because after a pause of this process the first timer fires before the socket is read.
   *
   * With `inReply`, a ping waits up to an interval for the peer's next bytes. So a dying peer has
   * none unread, which would make its host reset the connection instead of closing it.
   */
  keepAlive(keepaliveMs: number, { inReply = false } = {}): void {
    this.#stopTimer();
    const intervalMs = keepaliveMs / pingsPerKeepalive;
    const silenceMsMax = scaledDeadline(silentIntervalsMax * intervalMs);
    this.#stopTimer = this.#options.clock.every(intervalMs, () => {
      this.#silentIntervals = this.#hasReceived ? 0 : this.#silentIntervals + 1;
      if (this.#silentIntervals * intervalMs >= silenceMsMax) {
        this.destroy('the peer does not respond');
        return;
      }
      if (inReply ? this.#isReplyDue : !this.#hasWritten) this.#ping();
      this.#isReplyDue = inReply;
      this.#hasReceived = false;
      this.#hasWritten = false;
    });
  }

  /** Flushes and closes the socket, within `lingerMs` at most. */
  finish(): void {
    if (this.#isOver) return;
    this.#markEnded('done');
    this.#options.socket.end();
    // Discard further input: closing with unread bytes sends a reset, and loses the last frames.
    this.#options.socket.resume();
    this.#stopTimer = after(this.#options.clock, lingerMs, () => this.#options.socket.destroy());
  }

  /** Tells the other side why, and closes. */
  refuse(reason: string): void {
    if (this.#isOver) return;
    this.write(FrameKind.ending, utf8(reason.slice(0, reasonCharactersMax)));
    this.finish();
  }

  destroy(reason: string): void {
    this.#markEnded(reason);
    this.#options.socket.destroy();
  }

  #ping(): void {
    this.#isReplyDue = false;
    this.write(FrameKind.ping, new Uint8Array(0));
  }

  #markEnded(reason: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#stopTimer();
    this.#options.onEnd(reason);
  }

  #receive(bytes: Uint8Array): void {
    this.#hasReceived = true;
    if (this.#isOver) return;
    if (this.#isReplyDue) this.#ping();
    const fault = this.#reader.push(bytes, (kind, content) => this.#take(kind, content));
    if (fault !== null && !this.#isOver) this.refuse(`malformed frame: ${fault}`);
  }

  #take(kind: number, content: Uint8Array): void {
    if (this.#isOver || kind === FrameKind.ping) return;
    if (kind === FrameKind.ending) {
      this.destroy(new TextDecoder().decode(content.subarray(0, reasonCharactersMax)));
    } else {
      this.#options.onFrame(kind, content);
    }
  }
}
