import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { decisionUuid } from '../../mysql-bridge/replication/ledger/decision-uuid.ts';
import { BackupError } from '../../node/backup/errors.ts';
import { reachedOf } from '../../node/cluster/status/node-status.ts';
import { fetchCluster } from '../client/admin-client.ts';
import { type ChecksumShell, type ClusterChecksums, identify } from './cluster-checksums.ts';
import { findLogNodes, type LogNode } from './cluster-log.ts';

// A server that has applied a transaction from the log took the same path as a restore, and can
// share its mistake. So a proof also needs each server that has executed one as the primary.

export interface FormerPrimaries {
  readonly nodes: readonly LogNode[];
  /** Some server that has executed transactions was rebuilt or removed since. */
  readonly isAnyGone: boolean;
}

/**
 * The other servers that have executed transactions since the last proof. `views` are those of the
 * primary. Rejects if one of them may be down.
 */
export async function findFormerPrimaries(
  views: readonly ClusterChecksums[],
  provenGtids: string,
  shell: ChecksumShell,
): Promise<FormerPrimaries> {
  const added = GtidSet.parse(views.at(-1)?.point.gtids ?? '').subtract(GtidSet.parse(provenGtids));
  const writers = new Set(added.sources.map(({ serverUuid }) => serverUuid));
  writers.delete(decisionUuid);
  // A server counts as compared only if all checksums are its own.
  const compared = views.every(({ node }) => node === views[0]?.node) ? views[0] : undefined;
  writers.delete(compared?.serverUuid ?? '');
  if (writers.size === 0) return { nodes: [], isAnyGone: false };
  const primary = await shell.findNode();
  if (primary === undefined) throw notProven('no node is the primary');
  const answering = await findLogNodes(new Map([['', primary.address]]));
  const nodes: LogNode[] = [];
  for (const node of answering.filter(({ id }) => id !== compared?.node)) {
    if (writers.size === 0) break;
    const { serverUuid } = await identify({ ...shell, findNode: async () => node });
    // A node that does not name its server may be any.
    if (serverUuid === undefined || writers.delete(serverUuid)) nodes.push(node);
  }
  const absent = writers.size === 0 ? undefined : await absentServer(primary, answering);
  if (absent !== undefined)
    throw notProven(`${absent} does not answer, and may have executed transactions as the primary`);
  return { nodes, isAnyGone: writers.size > 0 };
}

async function absentServer(
  primary: LogNode,
  answering: readonly LogNode[],
): Promise<string | undefined> {
  const status = reachedOf(await fetchCluster(primary.address)).find(
    ({ node }) => node === primary.id,
  );
  return status?.raft.peers.find(
    ({ id, kind }) => kind !== 'witness' && answering.every((node) => node.id !== id),
  )?.id;
}

function notProven(reason: string): BackupError {
  return new BackupError('BACKUP_INTERRUPTED', `the backup cannot be proven now: ${reason}`);
}
