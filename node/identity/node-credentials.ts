import type { TLSSocket } from 'node:tls';
import { acceptOptions, dialOptions, type NodeCredentials } from '../../base/node-tls.ts';
import { newKeys, peerCertificate, pemOf } from '../../base/x509.ts';
import { isNodeId, type NodeId, nodeId } from '../../raft/core/types.ts';
import type { LinkedNode, LinkSecurity } from '../../raft/tcp/link-security.ts';
import { authoritiesOf, trustedCertificates, withCrossSignature } from './authorities.ts';
import { validityFrom } from './certificate-life.ts';
import { nodeAuthority } from './tls-identity.ts';

export { acceptOptions, dialOptions, type NodeCredentials } from '../../base/node-tls.ts';

/**
 * Creates a node's credentials in memory, at each start and before they expire. There is no file to
 * distribute, protect or lose.
 */
export async function makeNodeCredentials(cluster: {
  readonly secret: string;
  /** The previous secret, while both are accepted. */
  readonly oldSecret?: string | null;
  readonly clusterId: string;
  readonly node: string;
  readonly nowMs?: number;
}): Promise<NodeCredentials> {
  const { secret, oldSecret = null, clusterId } = cluster;
  const authorities = await authoritiesOf({ secret, oldSecret }, (one) =>
    nodeAuthority(one, clusterId),
  );
  const { current } = authorities;
  const { publicKey, privateKey } = newKeys();
  const subject = { organization: current.name.organization, common: cluster.node };
  const validity = validityFrom(cluster.nowMs ?? Date.now());
  return {
    certificate: withCrossSignature(
      peerCertificate({ subject, publicKey, validity }, current),
      authorities,
    ),
    key: pemOf(privateKey),
    authorities: trustedCertificates(authorities),
  };
}

/** TLS for Raft's links. `current` returns the node's credentials, which are renewed as it runs. */
export function linkSecurity(current: () => NodeCredentials): LinkSecurity {
  return {
    dialOptions: (to) => dialOptions(current(), to),
    acceptOptions: acceptOptions(current),
    // The members may not be known here yet, so the transport checks `hasLeft` instead.
    nodeOf: (socket) => nodeOf(socket, () => true),
  };
}

/**
 * Identifies the node at the other end. A certificate stays valid after its node is removed, so
 * `isMember` is asked each time.
 */
export function nodeOf(
  socket: Pick<TLSSocket, 'authorized' | 'authorizationError' | 'getPeerCertificate'>,
  isMember: (id: NodeId) => boolean,
): LinkedNode {
  if (!socket.authorized) {
    return nobody(`no certificate of this cluster: ${socket.authorizationError ?? 'none at all'}`);
  }
  const name = socket.getPeerCertificate().subject.CN;
  if (typeof name !== 'string' || !isNodeId(name)) return nobody('a certificate without a node id');
  const id = nodeId(name);
  return isMember(id) ? { kind: 'node', id } : nobody(`${id} is not a member of this cluster`);
}

function nobody(reason: string): LinkedNode {
  return { kind: 'nobody', reason };
}
