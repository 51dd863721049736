import { closeSync, openSync, readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { descriptorOf } from './direct-socket.ts';
import { codeOf } from './errors.ts';

// Keeps connections from taking the file descriptors that a node needs for its log and its MySQL.
// The kernel always gives out the lowest free number. So the highest numbers below the limit of
// open files are a reserve, as long as no connection keeps one of them.

/** The ports that operators and other nodes need may use half of the reserve. */
type Caller = 'client' | 'node';

const reserveMin = 24;
const reserveMax = 256;
const retryMs = 20;
const retriesMax = 3000;
/** Reading the limit would be a large part of the cost of a connection. */
const limitKeptMs = 50;

/** The descriptors below `belowReserve` are in no reserve. */
let known = { belowReserve: 0, untilMs: 0 };

/** Whether an error, or its cause, says that the process or the host has too many open files. */
export function lacksDescriptors(thrown: unknown): boolean {
  if (['EMFILE', 'ENFILE'].includes(codeOf(thrown) ?? '')) return true;
  return thrown instanceof Error && lacksDescriptors(thrown.cause);
}

/** Closes a new connection whose descriptor belongs to the reserve. Returns whether it did. */
export function closeIfInReserve(socket: Socket, caller: Caller, lastBytes?: Uint8Array): boolean {
  if (!isInReserve(descriptorOf(socket), caller)) return false;
  if (lastBytes !== undefined) socket.on('error', () => undefined).write(lastBytes);
  socket.destroy();
  return true;
}

/** The same for an outgoing connection of a client's session, which has no descriptor yet. */
export function dialOutsideReserve<Dialed extends Socket>(socket: Dialed): Dialed {
  const check = (): void => void closeIfInReserve(socket, 'client');
  return socket.on('connectionAttempt', () => queueMicrotask(check));
}

/** Whether the next connection of a client would be closed. */
export function isOutOfDescriptors(): boolean {
  return isInReserve(null, 'client');
}

/** Repeats an idempotent call for up to a minute while it finds no free descriptor. */
export async function withDescriptor<Result>(call: () => Promise<Result>): Promise<Result> {
  for (let retries = 0; ; retries += 1) {
    try {
      return await call();
    } catch (thrown) {
      if (!lacksDescriptors(thrown) || retries === retriesMax) throw thrown;
    }
    await delay(retryMs);
  }
}

/** Null stands for the lowest free descriptor. The limit can change while a process runs. */
function isInReserve(descriptor: number | null, caller: Caller): boolean {
  const nowMs = performance.now();
  if (descriptor !== null && descriptor < known.belowReserve && nowMs < known.untilMs) return false;
  let file: number | undefined;
  try {
    file = openSync('/proc/self/limits', 'r');
    const limit = Number(/^Max open files +(\d+)/m.exec(readFileSync(file, 'latin1'))?.[1]);
    const reserve = Math.min(Math.max(limit / 16, reserveMin), reserveMax);
    known = { belowReserve: limit - reserve, untilMs: nowMs + limitKeptMs };
    return (descriptor ?? file) >= limit - (caller === 'client' ? reserve : reserve / 2);
  } catch (thrown) {
    return lacksDescriptors(thrown);
  } finally {
    if (file !== undefined) closeSync(file);
  }
}
