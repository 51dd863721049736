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

/** Connects, and hangs up at once. Never rejects. */
export function dialPort(
  at: { readonly host: string; readonly port: number },
  timeoutMs: number,
): Promise<PortAnswer> {
  const { port } = at;
  const { promise, resolve } = Promise.withResolvers<PortAnswer>();
  const socket = connect({ ...at, lookup: lookupHost });
  socket.setTimeout(timeoutMs, () => resolve({ port, kind: 'silent', reason: 'no answer' }));
  socket.once('connect', () => resolve({ port, kind: 'open', reason: '' }));
  socket.on('error', (error) => {
    const kind = codeOf(error) === 'ECONNREFUSED' ? 'closed' : 'silent';
    resolve({ port, kind, reason: messageOf(error) });
  });
  return promise.finally(() => socket.destroy());
}
