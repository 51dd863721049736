// The outer layer of a forwarded session, the same in both directions. A frame begins with three
// bytes of a number and one byte of kind:
//
//   data      that many bytes of the session follow
//   credit    the sender's session has read that many more bytes. With 0, it is only a heartbeat
//   goodbye   the session has ended on purpose, and nothing follows
//
// Credit lets a node read its connection even while its session does not, so a heartbeat never
// waits behind the data of a slow client.

/** The ALPN name of such a connection. Its data is that of `framedLinkProtocol`. */
export const heartbeatLinkProtocol = 'binraft-session/3';
/**
 * The same, from a node that reads frames for read-only sessions too. Version 0.5.0 would move
 * such a session to the primary if it got the session's state.
 */
export const readerFramesProtocol = 'binraft-session/4';
export const heartbeatMs = 1000;
/**
 * A node stops writing while the other one's session has this much to read. That is half of the
 * 1 MiB that a session may cost, and more than the 256 KiB for which version 0.5.0 gives credit.
 */
export const windowBytes: number = 512 * 1024;

/** TCP can double an outage, and one of two thirds of the limit must be only a pause. */
const outageFactor = 1.5;

const Kind = { data: 1, credit: 2, goodbye: 3 } as const;
const headerBytes = 4;
const numberMax = 0xff_ffff;

export const goodbyeFrame: Uint8Array = Uint8Array.of(0, 0, 0, Kind.goodbye);

/** One end of such a connection. */
export class LinkHeartbeats {
  readonly #silentTicksMax: number;
  #silentTicks = 0;
  /** Bytes that were sent, and that the other end has not given credit for. */
  #unreadBytes = 0;
  /** Bytes that were received, and that this end has not given credit for. */
  #owedBytes = 0;
  #header = 0;
  #headerBytesRead = 0;
  #dataBytesLeft = 0;
  #hasPeerLeft = false;

  constructor(silenceMs: number) {
    this.#silentTicksMax = Math.ceil(silenceMs / heartbeatMs);
  }

  get maySend(): boolean {
    return this.#unreadBytes < windowBytes || this.#hasPeerLeft;
  }

  /** The other end has said goodbye. */
  get hasPeerLeft(): boolean {
    return this.#hasPeerLeft;
  }

  /** Returns the frames for these bytes, in pieces. */
  send(bytes: Uint8Array): readonly Uint8Array[] {
    this.#unreadBytes += bytes.length;
    const pieces: Uint8Array[] = [];
    for (let at = 0; at < bytes.length; at += numberMax) {
      const part = bytes.subarray(at, at + numberMax);
      pieces.push(headerOf(Kind.data, part.length), part);
    }
    return pieces;
  }

  /** Returns the session's bytes among those that have arrived. */
  receive(bytes: Uint8Array): readonly Uint8Array[] {
    this.#silentTicks = 0;
    const data: Uint8Array[] = [];
    for (let at = 0; at < bytes.length && !this.#hasPeerLeft; ) {
      if (this.#dataBytesLeft === 0) {
        this.#readHeaderByte(bytes[at] ?? 0);
        at += 1;
        continue;
      }
      const part = bytes.subarray(at, at + this.#dataBytesLeft);
      data.push(part);
      this.#dataBytesLeft -= part.length;
      this.#owedBytes += part.length;
      at += part.length;
    }
    return data;
  }

  /** The session wants more. Returns the next frame of credit, if one is worth sending. */
  credit(): Uint8Array | null {
    if (this.#owedBytes < windowBytes / 8) return null;
    const bytes = Math.min(this.#owedBytes, numberMax);
    this.#owedBytes -= bytes;
    return headerOf(Kind.credit, bytes);
  }

  /**
   * Call this every `heartbeatMs`. Returns the heartbeat to send. Silence is counted in ticks, so a
   * process that was paused does not blame its peers. `hasOutageEnded`: the other node was
   * unreachable and is back, so TCP may only be waiting for its next retransmission.
   */
  tick(hasOutageEnded: boolean = false): Uint8Array | 'silent' {
    this.#silentTicks += 1;
    const ticksMax = this.#silentTicksMax * (hasOutageEnded ? outageFactor : 1);
    return this.#silentTicks > ticksMax ? 'silent' : headerOf(Kind.credit, 0);
  }

  #readHeaderByte(byte: number): void {
    if (this.#headerBytesRead < headerBytes - 1) {
      this.#header |= byte << (8 * this.#headerBytesRead);
      this.#headerBytesRead += 1;
      return;
    }
    if (byte === Kind.data) this.#dataBytesLeft = this.#header;
    else if (byte === Kind.credit) this.#unreadBytes -= this.#header;
    else if (byte === Kind.goodbye) this.#hasPeerLeft = true;
    this.#header = 0;
    this.#headerBytesRead = 0;
  }
}

function headerOf(kind: number, number: number): Uint8Array {
  return Uint8Array.of(number, number >>> 8, number >>> 16, kind);
}
