import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { writeSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { Slab } from './slab.ts';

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

const trialMs = 2000;
/** All sockets of a thread read into this buffer, and each read is copied out at once. */
const readBuffer = new Uint8Array(64 * 1024);
/** V8 would give a small array memory outside its heap before a system call can read it. */
const smallWrite = new Uint8Array(128);
/** Null until the trial has passed in this thread. */
let provenKeys: OnReadKeys | null = null;

/**
 * Tries the internals on a connection to this thread itself. Unless that has worked,
 * `bypassStreams` does nothing.
 */
export async function enableDirectSockets(): Promise<boolean> {
  provenKeys ??= await runTrial().catch(() => null);
  return provenKeys !== null;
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

function bypass(socket: Socket, keys: OnReadKeys, blockBytes: number): void {
  const internals = socket as unknown as Internals;
  const handle = internals._handle;
  if (handle?.useUserBuffer === undefined) return;
  const slab = new Slab(blockBytes);
  internals[keys.buffer] = readBuffer;
  internals[keys.callback] = (length: number): boolean => {
    const bytes = length <= blockBytes ? slab.allocate(length) : Buffer.allocUnsafeSlow(length);
    bytes.set(readBuffer.subarray(0, length));
    const mayPass = socket.readableFlowing === true && socket.readableLength === 0;
    return (mayPass && socket.emit('data', bytes)) || socket.push(bytes);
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
    const isIdle = socket.writable && socket.writableLength === 0 && socket.writableCorked === 0;
    if (!isIdle || socket.timeout || more.length > 0 || typeof bytes === 'string')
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

async function runTrial(): Promise<OnReadKeys | null> {
  const signal = AbortSignal.timeout(trialMs);
  const path = `\0binraft-${randomUUID()}`;
  const echo = createServer((peer) => peer.on('error', () => undefined).pipe(peer));
  await once(echo.listen(path), 'listening');
  const socket = connect(path);
  try {
    await once(socket, 'connect', { signal });
    const [buffer, callback] = ['kBuffer', 'kBufferCb'].map((name) =>
      Object.getOwnPropertySymbols(socket).find((key) => key.description === name),
    );
    if (buffer === undefined || callback === undefined) return null;
    bypass(socket, { buffer, callback }, 64);
    socket.write(Uint8Array.of(1, 2, 3));
    const [echoed] = await once(socket, 'data', { signal });
    const hasBypassed = !Buffer.isBuffer(echoed) && socket.bytesWritten === 0;
    return hasBypassed && echoed.join() === '1,2,3' ? { buffer, callback } : null;
  } finally {
    socket.destroy();
    echo.close();
  }
}
