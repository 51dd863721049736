import { assert } from '../../../base/assert.ts';
import { concatBytes } from '../../../base/bytes.ts';
import { proxyHeaderBytesMax } from '../login/proxy-header.ts';

// The outer layer of a link between nodes, the same in both directions. A frame begins with three
// bytes of a number and one byte of kind:
//
//   data      that many bytes of the session follow
//   credit    the sender's session has read that many more bytes. With 0, it is only a heartbeat
//   goodbye   the session has ended on purpose, and nothing of it follows
//   open      another session begins, after both goodbyes. Its PROXY header of that length follows
//   opened    answers `open` if the session has nothing to send yet. Data or a goodbye does too
//
// Credit lets a node read its connection even while its session does not, so a heartbeat never
// waits behind the data of a slow client.

/** The ALPN name of such a connection. The data to the forwarding node is in `link-frames.ts`. */
export const sessionProtocol = 'binraft-session/5';
export const heartbeatMs = 1000;
/**
 * A node stops writing while the other one's session has this much to read. That is half of the
 * 1 MiB that a session may cost.
 */
export const windowBytes: number = 512 * 1024;

/** TCP can double an outage, and one of two thirds of the limit must be only a pause. */
const outageFactor = 1.5;
/** An idle link is given up sooner than a session, because that costs only a handshake. */
const idleSilentTicksMax = 2;

const Kind = { data: 1, credit: 2, goodbye: 3, open: 4, opened: 5 } as const;
const headerBytes = 4;
const numberMax = 0xff_ffff;
const noBytes = new Uint8Array(0);

export type LinkEvent =
  /** Bytes of the session. */
  | { readonly kind: 'data'; readonly bytes: Uint8Array }
  /** The other end has left the session. Say `goodbye` too, before the next event is read. */
  | { readonly kind: 'goodbye' }
  /** The other end has begun another session. */
  | { readonly kind: 'open'; readonly header: Uint8Array }
  /** The frame is not allowed now, so the link must be closed. */
  | { readonly kind: 'invalid' };

/** All that a link knows about its session. The next session gets another one. */
class SessionState {
  /** Bytes that were sent, and that the other end has not given credit for. */
  unreadBytes = 0;
  /** Bytes that were received, and that this end has not given credit for. */
  owedBytes = 0;
  hasSent = false;
  hasLeft = false;
  hasPeerLeft = false;
  /** The end that has yet to answer the frame `open`. */
  awaited: 'this-end' | 'other-end' | null = null;
}

/** One end of such a link. It begins with its first session. */
export class LinkHeartbeats {
  readonly #silentTicksMax: number;
  #silentTicks = 0;
  #session = new SessionState();
  #received: Uint8Array = noBytes;
  #at = 0;
  #header = 0;
  #headerBytesRead = 0;
  #bodyBytesLeft = 0;
  /** The beginning of the body of `open`; null in any other frame. */
  #opening: Uint8Array | null = null;

  constructor(silenceMs: number) {
    this.#silentTicksMax = Math.ceil(silenceMs / heartbeatMs);
  }

  get maySend(): boolean {
    return this.#session.unreadBytes < windowBytes;
  }

  /** Both ends have said goodbye. */
  get isIdle(): boolean {
    return this.#session.hasLeft && this.#session.hasPeerLeft;
  }

  /** The session began with `open`, which has had no answer. */
  get isUnanswered(): boolean {
    return this.#session.awaited !== null;
  }

  /** No byte of the session has passed either way, so it can begin again on another link. */
  get mayBeginAgain(): boolean {
    const { awaited, hasLeft, hasSent } = this.#session;
    return awaited === 'other-end' && !hasSent && !hasLeft;
  }

  /** Returns the frame that begins another session. */
  open(header: Uint8Array): Uint8Array {
    assert(this.isIdle, 'a link carries one session at a time');
    this.#session = new SessionState();
    this.#session.awaited = 'other-end';
    return concatBytes([headerOf(Kind.open, header.length), header]);
  }

  /** Returns the answer to `open`, unless the session has given one. */
  answer(): Uint8Array | null {
    if (this.#session.awaited !== 'this-end') return null;
    this.#session.awaited = null;
    return headerOf(Kind.opened, 0);
  }

  /** Returns the frames for these bytes, in pieces. */
  send(bytes: Uint8Array): readonly Uint8Array[] {
    const session = this.#session;
    if (session.hasLeft || bytes.length === 0) return [];
    if (session.awaited === 'this-end') session.awaited = null;
    session.hasSent = true;
    session.unreadBytes += bytes.length;
    const pieces: Uint8Array[] = [];
    for (let at = 0; at < bytes.length; at += numberMax) {
      const part = bytes.subarray(at, at + numberMax);
      pieces.push(headerOf(Kind.data, part.length), part);
    }
    return pieces;
  }

  /** Returns the last frame of the session; null if it has been sent. */
  goodbye(): Uint8Array | null {
    const session = this.#session;
    if (session.hasLeft) return null;
    if (session.awaited === 'this-end') session.awaited = null;
    session.hasLeft = true;
    return headerOf(Kind.goodbye, 0);
  }

  /** Takes bytes that have arrived. Call `next` until it returns null. */
  receive(bytes: Uint8Array): void {
    this.#silentTicks = 0;
    this.#received = bytes;
    this.#at = 0;
  }

  /** Events are read one by one, because the bytes may belong to two sessions. */
  next(): LinkEvent | null {
    while (this.#at < this.#received.length) {
      const event = this.#bodyBytesLeft === 0 ? this.#readHeaderByte() : this.#readBody();
      if (event !== null) return event;
    }
    this.#received = noBytes;
    return null;
  }

  /** The session wants more. Returns the next frame of credit, if one is worth sending. */
  credit(): Uint8Array | null {
    const session = this.#session;
    if (session.owedBytes < windowBytes / 8 || session.hasLeft) return null;
    const bytes = Math.min(session.owedBytes, numberMax);
    session.owedBytes -= bytes;
    return headerOf(Kind.credit, bytes);
  }

  /**
   * Call this every `heartbeatMs`. Returns the heartbeat to send. Silence is counted in ticks, so a
   * process that was paused does not blame its peers. `hasOutageEnded`: the other node was
   * unreachable and is back, so TCP may only be waiting for its next retransmission.
   */
  tick(hasOutageEnded: boolean = false): Uint8Array | 'silent' {
    this.#silentTicks += 1;
    const sessionTicksMax = this.#silentTicksMax * (hasOutageEnded ? outageFactor : 1);
    const ticksMax = this.isIdle ? idleSilentTicksMax : sessionTicksMax;
    return this.#silentTicks > ticksMax ? 'silent' : headerOf(Kind.credit, 0);
  }

  #readBody(): LinkEvent | null {
    const bytes = this.#received.subarray(this.#at, this.#at + this.#bodyBytesLeft);
    this.#at += bytes.length;
    this.#bodyBytesLeft -= bytes.length;
    if (this.#opening === null) {
      this.#session.owedBytes += bytes.length;
      return { kind: 'data', bytes };
    }
    const header = concatBytes([this.#opening, bytes]);
    this.#opening = this.#bodyBytesLeft > 0 ? header : null;
    if (this.#opening !== null) return null;
    this.#session = new SessionState();
    this.#session.awaited = 'this-end';
    return { kind: 'open', header };
  }

  #readHeaderByte(): LinkEvent | null {
    const byte = this.#received[this.#at] ?? 0;
    this.#at += 1;
    if (this.#headerBytesRead < headerBytes - 1) {
      this.#header |= byte << (8 * this.#headerBytesRead);
      this.#headerBytesRead += 1;
      return null;
    }
    const number = this.#header;
    this.#header = 0;
    this.#headerBytesRead = 0;
    return this.#beginFrame(byte, number);
  }

  #beginFrame(kind: number, number: number): LinkEvent | null {
    const session = this.#session;
    if (kind === Kind.credit) {
      session.unreadBytes -= number;
      return null;
    }
    if (kind === Kind.open) {
      if (!this.isIdle || number === 0 || number > proxyHeaderBytesMax) return { kind: 'invalid' };
      this.#opening = noBytes;
      this.#bodyBytesLeft = number;
      return null;
    }
    if (session.hasPeerLeft) return { kind: 'invalid' };
    if (session.awaited === 'other-end') session.awaited = null;
    if (kind === Kind.data) this.#bodyBytesLeft = number;
    if (kind !== Kind.goodbye) return null;
    session.hasPeerLeft = true;
    return { kind: 'goodbye' };
  }
}

function headerOf(kind: number, number: number): Uint8Array {
  return Uint8Array.of(number, number >>> 8, number >>> 16, kind);
}
