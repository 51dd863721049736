import { randomBytes } from 'node:crypto';
import { on } from 'node:events';
import { writeSync } from 'node:fs';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { messageOf } from './errors.ts';
import type { Logger } from './logger.ts';
import { Slab } from './slab.ts';
import { connectToSelf } from './socket-pair.ts';

// Takes a socket's bytes past Node's streams while nothing waits in them. Whatever cannot pass at
// once goes through the stream as usual, so order, back-pressure, errors and the end stay Node's.
//
// This is the only file that uses Node's internals: the descriptor of a socket, and the `onread`
// option, which Node offers only for outgoing connections.

interface Internals {
  readonly _handle?: { readonly fd?: number; useUserBuffer?(buffer: Uint8Array): void } | null;
  [key: symbol]: unknown;
}

interface OnReadKeys {
  readonly buffer: symbol;
  readonly callback: symbol;
}

const trialMs = 5000;
/** A command, and a piece that needs several records of TLS. */
const trialLengths = [3, 40_000];
/** All sockets of a thread read into this buffer, and each read is copied out at once. */
const readBuffer = new Uint8Array(64 * 1024);
/** V8 would give a small array memory outside its heap before a system call can read it. */
const smallWrite = new Uint8Array(128);
/** Null until the trial has passed in this thread. */
let provenKeys: OnReadKeys | null = null;

/**
 * Tries the internals on connections to this thread itself, with and without TLS. Unless both have
 * worked, it logs why, and `bypassStreams` does nothing in this thread.
 */
export async function enableDirectSockets(logger: Pick<Logger, 'warn'>): Promise<void> {
  let kind: 'plain' | 'tls' = 'plain';
  try {
    const keys = await runTrial(kind);
    kind = 'tls';
    await runTrial(kind);
    provenKeys = keys;
  } catch (thrown) {
    const reason = `${kind}: ${messageOf(thrown)}`;
    logger.warn('direct-sockets-off', { version: process.version, reason });
  }
}

/**
 * From now on, `data` events may carry a plain `Uint8Array`. One that is kept can keep `blockBytes`
 * of this socket's input alive. `bytesWritten` is no longer exact. Call it once for a socket.
 */
export function bypassStreams(socket: Socket, blockBytes = 4096): void {
  const keys = provenKeys;
  if (keys === null) return;
  // A socket that tries several addresses has another handle for each.
  if (socket.connecting) socket.once('connect', () => bypass(socket, keys, blockBytes));
  else bypass(socket, keys, blockBytes);
}

/** Null if the socket has none, or this version of Node does not show it. */
export function descriptorOf(socket: Socket): number | null {
  return (socket as unknown as Internals)._handle?.fd ?? null;
}

/** Emits `data` at once if no earlier bytes wait in the stream. After false, `push` the bytes. */
export function emitDirectly(stream: Duplex, bytes: Uint8Array): boolean {
  const mayPass = stream.readableFlowing === true && stream.readableLength === 0;
  return mayPass && !stream.destroyed && stream.emit('data', bytes);
}

/** Whether bytes that are sent past the stream now would overtake none that wait in it. */
export function mayWriteDirectly(stream: Duplex): boolean {
  return stream.writable && stream.writableLength === 0 && stream.writableCorked === 0;
}

function bypass(socket: Socket, keys: OnReadKeys, blockBytes: number): void {
  const internals = socket as unknown as Internals;
  const handle = internals._handle;
  if (handle?.useUserBuffer === undefined) return;
  const slab = new Slab(blockBytes);
  internals[keys.buffer] = readBuffer;
  internals[keys.callback] = (length: number): boolean => {
    const bytes = length <= blockBytes ? slab.allocate(length) : Buffer.allocUnsafeSlow(length);
    bytes.set(readBuffer.subarray(0, length));
    return emitDirectly(socket, bytes) || socket.push(bytes);
  };
  handle.useUserBuffer(readBuffer);
  // With `onread`, a paused socket would not notice its end, and a full one could be read further.
  const { pause, resume, read } = Duplex.prototype;
  Object.assign(socket, { pause, resume, read });
  if (!(socket instanceof TLSSocket)) writeDirectly(socket, handle.fd ?? -1);
}

function writeDirectly(socket: Socket, fd: number): void {
  const writeToStream = socket.write.bind(socket) as (...values: unknown[]) => boolean;
  socket.write = (bytes: Uint8Array | string, ...more: unknown[]): boolean => {
    // The descriptor is this socket's for as long as it is writable.
    if (!mayWriteDirectly(socket) || socket.timeout || more.length > 0 || typeof bytes === 'string')
      return writeToStream(bytes, ...more);
    const written = tryWrite(fd, bytes);
    return written === bytes.length || writeToStream(bytes.subarray(written));
  };
}

/** The stream waits for a full socket, and reports a broken one. */
function tryWrite(fd: number, bytes: Uint8Array): number {
  try {
    if (bytes.length > smallWrite.length) return writeSync(fd, bytes);
    smallWrite.set(bytes);
    return writeSync(fd, smallWrite, 0, bytes.length);
  } catch {
    return 0;
  }
}

/** Rejects unless bytes bypass the streams, and arrive unchanged, in both directions. */
async function runTrial(kind: 'plain' | 'tls'): Promise<OnReadKeys> {
  const signal = AbortSignal.timeout(trialMs);
  const [dialed, accepted] = await connectToSelf(kind, signal);
  try {
    const [buffer, callback] = ['kBuffer', 'kBufferCb'].map((name) =>
      Object.getOwnPropertySymbols(dialed).find((key) => key.description === name),
    );
    if (buffer === undefined || callback === undefined) throw new Error('a socket has no onread');
    for (const socket of [dialed, accepted]) bypass(socket, { buffer, callback }, 64);
    for (const length of trialLengths) {
      await tryBytes(randomBytes(length), { from: dialed, to: accepted, signal });
      await tryBytes(randomBytes(length), { from: accepted, to: dialed, signal });
    }
    return { buffer, callback };
  } finally {
    dialed.destroy();
    accepted.destroy();
  }
}

async function tryBytes(
  sent: Buffer,
  {
    from,
    to,
    signal,
  }: { readonly from: Socket; readonly to: Socket; readonly signal: AbortSignal },
): Promise<void> {
  const isSmall = sent.length <= smallWrite.length;
  const pieces: Uint8Array[] = [];
  from.write(sent);
  for await (const [piece] of on(to, 'data', { signal })) {
    pieces.push(piece);
    if (Buffer.concat(pieces).length >= sent.length) break;
  }
  if (!sent.equals(Buffer.concat(pieces))) throw new Error('other bytes have arrived');
  // Only the stream makes a `Buffer` of a small read, and counts what it writes.
  if (isSmall && Buffer.isBuffer(pieces[0])) throw new Error('a read took the stream');
  if (isSmall && !(from instanceof TLSSocket) && from.bytesWritten > 0)
    throw new Error('a write took the stream');
}
