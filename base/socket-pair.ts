import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { connect as connectTls, createServer as createTlsServer } from 'node:tls';

/** Both ends of one connection. The caller destroys them. */
export type SocketPair = readonly [dialed: Socket, accepted: Socket];

/** Connects this thread to itself, without a port or a file. TLS uses a key of the moment. */
export async function connectToSelf(
  kind: 'plain' | 'tls',
  signal: AbortSignal,
): Promise<SocketPair> {
  const path = `\0binraft-${randomUUID()}`;
  const psk = randomBytes(32);
  // A shared key needs a cipher with SHA-256. Without `ca`, Node would load all public authorities.
  const tls = { ciphers: 'TLS_AES_128_GCM_SHA256', ca: [] };
  const server =
    kind === 'tls' ? createTlsServer({ ...tls, pskCallback: () => psk }) : createServer();
  const ends: Socket[] = [];
  server.on('connection', (socket: Socket) => ends.push(socket.on('error', () => undefined)));
  try {
    await once(server.listen(path), 'listening', { signal });
    const login = { pskCallback: () => ({ psk, identity: 'self' }) };
    const dialed =
      kind === 'tls'
        ? connectTls({ ...tls, ...login, path, checkServerIdentity: () => undefined })
        : connect(path);
    ends.push(dialed.on('error', () => undefined));
    const [[accepted]] = await Promise.all([
      once(server, kind === 'tls' ? 'secureConnection' : 'connection', { signal }),
      once(dialed, kind === 'tls' ? 'secureConnect' : 'connect', { signal }),
    ]);
    return [dialed, accepted.on('error', () => undefined)];
  } catch (thrown) {
    for (const end of ends) end.destroy();
    throw thrown;
  } finally {
    server.close();
  }
}
