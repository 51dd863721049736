import type { Socket } from 'node:net';
import { concatBytes } from '../../base/bytes.ts';
import { type ClientOrigin, readProxyHeader } from '../core/login/proxy-header.ts';

/**
 * Reads the PROXY protocol header at the start of a connection, and leaves the following bytes
 * unread. Calls `onRead` once, with null if the connection is the sender's own. Destroys a
 * connection without a valid header.
 */
export function readHeader(socket: Socket, onRead: (origin: ClientOrigin | null) => void): void {
  let read: Uint8Array = new Uint8Array(0);
  const onData = (bytes: Uint8Array): void => {
    read = concatBytes([read, bytes]);
    const header = readProxyHeader(read);
    if (header.kind === 'incomplete') return;
    socket.off('data', onData);
    socket.pause();
    if (header.kind === 'invalid') {
      socket.destroy();
      return;
    }
    if (read.length > header.bytes) socket.unshift(read.subarray(header.bytes));
    onRead(header.kind === 'client' ? header.origin : null);
    socket.resume();
  };
  socket.on('data', onData);
}
