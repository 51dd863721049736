import type { Connection, ConnectionOptions } from 'mysql2/promise';
import { silentHosts } from '../../base/silent-hosts.ts';
import { trustAnchors } from '../../base/trust-anchors.ts';
import { tlsRequired } from '../../mysql-bridge/formats/protocol/tls-request.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { socketOf } from './driver-socket.ts';

/**
 * Connects to a SQL port of the cluster with TLS. On loopback without a CA certificate, TLS is used
 * only if the cluster requires it. `authority` is PEM; null accepts any certificate. The
 * connection fails if the node's host falls silent, also during a long statement.
 */
export async function connectToSqlPort(
  options: ConnectionOptions & { readonly host: string },
  authority: string | null,
  isLoopback: boolean = /^(?:127(?:\.\d+){3}|::1)$/.test(options.host),
): Promise<Connection> {
  const connection = await logIn(options, authority, isLoopback);
  silentHosts.watch(socketOf(connection));
  return connection;
}

async function logIn(
  options: ConnectionOptions,
  authority: string | null,
  isLoopback: boolean,
): Promise<Connection> {
  if (authority !== null)
    return await createConnection({ ssl: { ca: trustAnchors(authority, 'servers') }, ...options });
  if (isLoopback) {
    try {
      return await createConnection(options);
    } catch (thrown) {
      if ((thrown as { readonly errno?: unknown }).errno !== tlsRequired.number) throw thrown;
    }
  }
  return await createConnection({ ssl: { rejectUnauthorized: false }, ...options });
}
