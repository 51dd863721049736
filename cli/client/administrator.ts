import { once } from 'node:events';
import { type ConnectionOptions, connect } from 'node:tls';
import { scaledDeadline } from '../../base/deadline.ts';
import { messageOf, OperationalError } from '../../base/errors.ts';
import { lookupHost } from '../../base/host-resolver.ts';
import { dialOptions, type NodeCredentials } from '../../base/node-tls.ts';
import { nodesServerName } from '../../node/admin/admin-tls.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { readSecrets } from '../../node/config/secret-files.ts';
import type { makeNodeCredentials } from '../../node/identity/node-credentials.ts';
import { derivePassword } from '../../node/identity/secrets.ts';
import { ownAddressOf } from './node-trust.ts';

const proofTimeoutMs = scaledDeadline(5000);
/** The size of the credential cache, which is above the number of nodes in any cluster. */
const rememberedMax = 32;
const rememberedMs = 3_600_000;
const remembered = new Map<string, NodeCredentials>();

/** HTTP Basic (RFC 7617 §2). */
export function basicAuthorization(user: string, password: string): string {
  return `Basic ${Buffer.from(`${user}:${password}`, 'utf8').toString('base64')}`;
}

/** For a refused login with the password from a node's file. */
export const stalePasswordAdvice =
  "If SQL has changed its password, write the new one into the node's password file, or give --password-file";

/** The node of this host, which says where the cluster secret is. */
export type NodeOfThisHost = Pick<NodeStatus, 'node' | 'clusterId' | 'files'>;

/** The credentials with which a holder of the cluster secret administers any node. */
export interface SecretLogin {
  readonly authorization: string;
  /** Accepts only a node that has the secret too, whichever certificate it presents to clients. */
  readonly tls: ConnectionOptions;
}

/** Reads the secret each time, because it may change while a command runs. */
export async function secretLogin({
  node,
  clusterId,
  files,
}: NodeOfThisHost): Promise<SecretLogin> {
  try {
    const { secret, oldSecret } = readSecrets(files?.clusterSecret ?? '');
    const credentials = await credentialsFor({ secret, oldSecret, clusterId, node });
    const anyNode = { servername: nodesServerName, checkServerIdentity: () => undefined };
    return {
      authorization: `Bearer ${derivePassword(secret, 'admin')}`,
      tls: { ...dialOptions(credentials, node), ...anyNode },
    };
  } catch (thrown) {
    throw new UnauthorizedError(messageOf(thrown));
  }
}

/** Rejects unless a node answers at this address: another program may have the port. */
export async function verifyNode(
  { host, port }: { readonly host: string; readonly port: number },
  { tls }: SecretLogin,
): Promise<void> {
  const socket = connect({ host, port, lookup: lookupHost, ...tls });
  try {
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(proofTimeoutMs) });
  } catch (thrown) {
    throw new UnauthorizedError(messageOf(thrown));
  } finally {
    socket.on('error', () => undefined).destroy();
  }
}

/** New credentials need a key pair and signatures, and a backup makes thousands of requests. */
async function credentialsFor(
  identity: Parameters<typeof makeNodeCredentials>[0],
): Promise<NodeCredentials> {
  // A backup can run for longer than a certificate is valid.
  const key = JSON.stringify([identity, Math.floor(Date.now() / rememberedMs)]);
  // Most commands need no certificate, and its libraries are slow to load.
  const certificates = await import('../../node/identity/node-credentials.ts');
  const credentials = remembered.get(key) ?? (await certificates.makeNodeCredentials(identity));
  if (remembered.size >= rememberedMax) remembered.clear();
  remembered.set(key, credentials);
  return credentials;
}

/** The file paths that a node reports are trusted only on that node's own machine. */
export async function isThisMachine(host: string): Promise<boolean> {
  return (await ownAddressOf(host)) !== null;
}

/** The node asks for an administrator. */
export class UnauthorizedError extends OperationalError {
  override readonly name = 'UnauthorizedError';

  constructor(reason: string) {
    const message = `${reason}: give --password-file FILE with the password of the account administrator, and on another host --ca-file ca.pem, or run this command on a node's host, as the user that runs the node`;
    super('ADMIN_UNAUTHORIZED', message);
  }
}
