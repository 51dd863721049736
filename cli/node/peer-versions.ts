import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { foundNoTls } from '../../base/tls-acceptor.ts';
import { HttpClusterLink } from '../../node/admin/client/http-cluster-link.ts';
import type { PeerReply } from '../../node/cluster/cluster-link.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { tooOldError, tooOldFault } from '../../node/cluster/status/release.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import { accessOfHost } from '../../node/config/host-access.ts';
import { withCurrentMembers } from '../../node/config/members-file.ts';
import { directoryFormats, readIdentity } from '../../node/directory/data-directory.ts';

const timeoutMs = scaledDeadline(1000);

export interface AskedPeer {
  readonly id: string;
  readonly reply: PeerReply<NodeStatus>;
}

/**
 * Rejects with FatalError NODE_TOO_OLD if this node must not start beside the members that run now.
 * It asks their admin ports, because Raft's handshake does not tell versions apart. It only reads.
 */
export async function checkPeerVersions(config: NodeConfig, clock: Clock): Promise<void> {
  const others = withCurrentMembers(config).members.filter(({ id }) => id !== config.node);
  const link = new HttpClusterLink(await accessOfHost(config), clock);
  const peers = await Promise.all(
    others.map(async (peer) => ({
      id: peer.id,
      reply: await link.send(peer, { kind: 'status' }, { timeoutMs }),
    })),
  );
  const faults = peerFaults(peers, readIdentity(config.dataDirectory)?.formatVersion ?? null);
  if (faults.length > 0) throw tooOldError(faults);
}

/** `ownFormat` is that of this node's data directory; null if there is none yet. Pure. */
export function peerFaults(
  peers: readonly AskedPeer[],
  ownFormat: number | 'retired' | null,
): readonly string[] {
  const { first, newest } = directoryFormats;
  const statuses = peers.flatMap(({ reply }) => (reply.kind === 'answered' ? [reply.answer] : []));
  // All nodes follow the newest format that any has, and cannot go back from it. So this node must
  // not be the first one to have it.
  const isFirst =
    ownFormat !== newest && !statuses.some(({ format }) => format?.current === newest);
  return peers.flatMap(({ id, reply }) => {
    if (reply.kind !== 'answered') {
      // Beside a newer directory, this is some other program, and must not keep the node down.
      const isOld = ownFormat === first && foundNoTls(reply.reason);
      return isOld ? `${id} has no TLS, so it runs the first version of binraft` : [];
    }
    const isUnfinished = isFirst && reply.answer.format?.mayBeNewCluster === false;
    const unfinished = isUnfinished ? `the last upgrade of ${id} is not finished` : [];
    return tooOldFault(reply.answer) ?? unfinished;
  });
}
