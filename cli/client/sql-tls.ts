import { X509Certificate } from 'node:crypto';
import { connect } from 'node:net';
import type { Connection, ConnectionOptions } from 'mysql2/promise';
import { lookupHost } from '../../base/host-resolver.ts';
import { silentHosts } from '../../base/silent-hosts.ts';
import { certificatePattern } from '../../base/trust-anchors.ts';
import { tlsRequired } from '../../mysql-bridge/formats/protocol/tls-request.ts';
import { driverTlsOptions } from '../../mysql-bridge/server/client/ssl-mode.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { socketOf } from './driver-socket.ts';
import { ownAddressOf, trustedNode } from './node-trust.ts';

type SqlPortOptions = ConnectionOptions & { readonly host: string; readonly port: number };

/**
 * Connects to a SQL port of the cluster with TLS. On loopback without a CA certificate, TLS is used
 * only if the cluster requires it. `authority` is the content of `--ca-file`. The connection fails
 * if the node's host falls silent, also during a long statement. Rejects with NODE_UNVERIFIED.
 */
export async function connectToSqlPort(
  options: SqlPortOptions,
  authority: string | null,
  isLoopback: boolean = /^(?:127(?:\.\d+){3}|::1)$/.test(options.host),
): Promise<Connection> {
  const connection = await logIn(options, authority, isLoopback);
  silentHosts.watch(socketOf(connection));
  return connection;
}

async function logIn(
  given: SqlPortOptions,
  givenAuthority: string | null,
  isLoopback: boolean,
): Promise<Connection> {
  const { port } = given;
  const { host, authority: ca } = await trustedNode(given.host, givenAuthority);
  // While DNS is down, the last known address is used.
  const stream = (): unknown => connect({ host, port, lookup: lookupHost, noDelay: true });
  const options = { stream, ...given };
  if (ca !== null) {
    const isEnough = signsOnlyNodes(ca) || (await ownAddressOf(host)) !== null;
    const ssl = { mode: isEnough ? 'VERIFY_CA' : 'VERIFY_IDENTITY', ca } as const;
    return await createConnection({ ...options, ...driverTlsOptions({ host, port, ssl }) });
  }
  if (isLoopback) {
    try {
      return await createConnection(options);
    } catch (thrown) {
      if ((thrown as { readonly errno?: unknown }).errno !== tlsRequired.number) throw thrown;
    }
  }
  return await createConnection({ ssl: { rejectUnauthorized: false }, ...options });
}

/** True for a cluster's own CA. Any other CA also signs for hosts that are not nodes. */
function signsOnlyNodes(pem: string): boolean {
  return (pem.match(certificatePattern) ?? []).every((text) =>
    new X509Certificate(text).subject.split('\n').includes('O=binraft'),
  );
}
