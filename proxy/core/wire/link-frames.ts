import { ByteReader, ByteWriter, concatBytes, fromUtf8, utf8 } from '../../../base/bytes.ts';
import type { SessionFacts } from '../login/session-facts.ts';
import type { SessionState } from '../move/session-state.ts';

// The frames that the node of a server sends to a node that has forwarded a session to it. Each
// frame is three bytes of length, one byte of kind, and a body. A port that is full sends MySQL's
// error without a frame. The fourth byte of that packet is 0, and no kind is 0.

const Kind = { bytes: 1, mark: 2, switchover: 3, state: 4, markWithId: 9, facts: 10 } as const;
const headerBytes = 4;
const bodyBytesMax = 0xff_ffff;

/** A high-water mark: all commits of the session so far are in the log at or before `index`. */
export interface LogMark {
  /** The term in which the session's server is the primary. */
  readonly term: number;
  readonly index: number;
  /** The id of the session's connection, if it is not that of the greeting. */
  readonly connectionId?: number;
}

export type LinkItem =
  /** MySQL's bytes, for the client. */
  | { readonly kind: 'bytes'; readonly bytes: Uint8Array }
  /** The mark applies to the bytes that follow it. */
  | { readonly kind: 'mark'; readonly mark: LogMark }
  | LinkNotice
  | FactsNotice;

export interface FactsNotice {
  readonly kind: 'facts';
  readonly facts: SessionFacts;
}

export type LinkNotice =
  /** A switchover has begun. If it succeeds, `state` or the end of the session follows. */
  | { readonly kind: 'switchover' }
  /** The session has left the server while it was idle: no unanswered command was executed. */
  | { readonly kind: 'state'; readonly state: SessionState };

/** Turns what a session sends into frames. */
export class LinkWriter {
  #index = -1;
  #facts: Uint8Array | null = null;

  /** The facts go with the answer that follows them, which saves a packet in each login. */
  facts(notice: FactsNotice): void {
    const frames = [this.#facts, noticeFrame(notice)];
    this.#facts = concatBytes(frames.filter((frame) => frame !== null));
  }

  /** Returns the frames for `bytes`, preceded by a frame for the mark if that has advanced. */
  bytes(bytes: Uint8Array, mark: LogMark | null): Uint8Array {
    const writer = new ByteWriter(bytes.length + 32 + (this.#facts?.length ?? 0));
    if (this.#facts !== null) writer.bytes(this.#facts);
    this.#facts = null;
    if (mark !== null && mark.index !== this.#index) {
      this.#index = mark.index;
      writeMark(writer, mark);
    }
    for (let at = 0; at < bytes.length; at += bodyBytesMax) {
      const part = bytes.subarray(at, at + bodyBytesMax);
      writeHeader(writer, Kind.bytes, part.length).bytes(part);
    }
    return writer.finish();
  }
}

/** Null if the notice is too large for a frame. */
export function noticeFrame(notice: LinkNotice | FactsNotice): Uint8Array | null {
  const body = utf8(bodyOf(notice));
  if (body.length > bodyBytesMax) return null;
  return writeHeader(new ByteWriter(), Kind[notice.kind], body.length).bytes(body).finish();
}

function bodyOf(notice: LinkNotice | FactsNotice): string {
  if (notice.kind === 'switchover') return '';
  return JSON.stringify(notice.kind === 'state' ? notice.state : notice.facts);
}

function writeMark(writer: ByteWriter, { connectionId, index, term }: LogMark): void {
  if (connectionId === undefined) writeHeader(writer, Kind.mark, 16);
  else writeHeader(writer, Kind.markWithId, 20).u32(connectionId);
  writer.u64(BigInt(term)).u64(BigInt(index));
}

function writeHeader(writer: ByteWriter, kind: number, length: number): ByteWriter {
  return writer.u32(length + kind * 2 ** 24);
}

/** Reads what another node sends. MySQL's bytes pass as they arrive. */
export class LinkReader {
  #isFramed: boolean | null = null;
  /** The beginning of a header, or of a frame that is needed whole. */
  #waiting: Uint8Array = new Uint8Array();
  #bytesLeft = 0;

  /** Frames of unknown kinds are skipped. */
  take(received: Uint8Array): readonly LinkItem[] {
    let rest = this.#waiting.length === 0 ? received : concatBytes([this.#waiting, received]);
    if (rest.length >= headerBytes) this.#isFramed ??= rest[3] !== 0;
    const items: LinkItem[] = [];
    for (let used = this.#read(rest, items); used > 0; used = this.#read(rest, items))
      rest = rest.subarray(used);
    this.#waiting = rest;
    return items;
  }

  /** Returns how many bytes it has used. */
  #read(bytes: Uint8Array, items: LinkItem[]): number {
    const passed = Math.min(
      this.#isFramed === false ? bytes.length : this.#bytesLeft,
      bytes.length,
    );
    if (passed > 0) {
      if (this.#isFramed === true) this.#bytesLeft -= passed;
      items.push({ kind: 'bytes', bytes: bytes.subarray(0, passed) });
      return passed;
    }
    if (bytes.length < headerBytes) return 0;
    const kind = bytes[3];
    const length = new ByteReader(bytes).u32() & bodyBytesMax;
    if (kind === Kind.bytes) {
      this.#bytesLeft = length;
      return headerBytes;
    }
    if (bytes.length < headerBytes + length) return 0;
    const item = itemOf(kind, bytes.subarray(headerBytes, headerBytes + length));
    if (item !== null) items.push(item);
    return headerBytes + length;
  }
}

function itemOf(kind: number | undefined, body: Uint8Array): LinkItem | null {
  if (kind === Kind.switchover) return { kind: 'switchover' };
  if (kind === Kind.state) return { kind: 'state', state: JSON.parse(fromUtf8(body)) };
  if (kind === Kind.facts) return { kind: 'facts', facts: JSON.parse(fromUtf8(body)) };
  const hasId = kind === Kind.markWithId && body.length >= 20;
  if (!hasId && (kind !== Kind.mark || body.length < 16)) return null;
  const reader = new ByteReader(body);
  const id = hasId ? { connectionId: reader.u32() } : {};
  return { kind: 'mark', mark: { ...id, term: Number(reader.u64()), index: Number(reader.u64()) } };
}
