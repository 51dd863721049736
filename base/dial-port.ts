import { connect } from 'node:net';
import { codeOf, messageOf } from './errors.ts';
import { lookupHost } from './host-resolver.ts';

/** The result of an attempt to connect to a port. */
export interface PortAnswer {
  readonly port: number;
  /** `closed`: the connection was refused. `silent`: it timed out, or the host is unreachable. */
  readonly kind: 'open' | 'closed' | 'silent';
  /** The error message; empty if the port is open. */
  readonly reason: string;
}

/**
 * Connects, and hangs up at once. With `probe`, it first sends those bytes, and waits until the
 * other end answers or closes. Never rejects.
 */
export function dialPort(
  at: { readonly host: string; readonly port: number },
  timeoutMs: number,
  probe?: Uint8Array,
): Promise<PortAnswer> {
  const { port } = at;
  const { promise, resolve } = Promise.withResolvers<PortAnswer>();
  const socket = connect({ ...at, lookup: lookupHost });
  socket.setTimeout(timeoutMs, () => resolve({ port, kind: 'silent', reason: 'no answer' }));
  const onOpen = (): void => resolve({ port, kind: 'open', reason: '' });
  socket.once('connect', () => {
    if (probe === undefined) onOpen();
    else socket.prependListener('error', onOpen).on('data', onOpen).on('end', onOpen).write(probe);
  });
  socket.on('error', (error) => {
    const kind = codeOf(error) === 'ECONNREFUSED' ? 'closed' : 'silent';
    resolve({ port, kind, reason: messageOf(error) });
  });
  return promise.finally(() => socket.destroy());
}
