import { type Connection, type ConnectionOptions, createConnection } from 'mysql2/promise';
import { tlsRequired } from '../../mysql-bridge/formats/protocol/tls-request.ts';

/**
 * Connects to a SQL port of the cluster with TLS. On loopback without a CA certificate, TLS is used
 * only if the cluster requires it. `authority` is PEM; null accepts any certificate.
 */
export async function connectToSqlPort(
  options: ConnectionOptions & { readonly host: string },
  authority: string | null,
  isLoopback: boolean = /^(?:127(?:\.\d+){3}|::1)$/.test(options.host),
): Promise<Connection> {
  if (authority !== null) return await createConnection({ ssl: { ca: authority }, ...options });
  if (isLoopback) {
    try {
      return await createConnection(options);
    } catch (thrown) {
      if ((thrown as { readonly errno?: unknown }).errno !== tlsRequired.number) throw thrown;
    }
  }
  return await createConnection({ ssl: { rejectUnauthorized: false }, ...options });
}
