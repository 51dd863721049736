import { openRemoteCopy } from '../../admin/snapshot-transfer.ts';
import { FrameCutter, type LogFrame } from '../../backup/log-frames.ts';
import { type ServerSettings, seriesOf } from '../../backup/server-settings.ts';
import { after, type Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { readAddress } from '../../base/host.ts';
import { waitingRole, witnessRole } from '../../cluster/status/cluster-summary.ts';
import type { NodeStatus } from '../../cluster/status/node-status.ts';
import { reachedOf } from '../../cluster/status/node-status.ts';
import { dataBytesOf } from '../../cluster/status/snapshot-space.ts';
import type {
  ReaderPlace,
  SnapshotLabel,
  SnapshotStatus,
} from '../../mysql-bridge/replication/snapshot/core/snapshot-status.ts';
import type { SnapshotCopy } from '../../mysql-bridge/replication/snapshot/snapshot-files.ts';
import type { AdminAddress } from '../client/admin-client.ts';
import { answerOf, askNode, fetchCluster, localNodeAt, refusalOf } from '../client/admin-client.ts';

/** A node says each second that it is there, and that it still hears of a leader. */
const silenceMs = scaledDeadline(5000);

/** A node whose log can be copied. */
export interface LogNode {
  readonly id: string;
  readonly clusterId: string;
  readonly address: AdminAddress;
  readonly isPrimary: boolean;
  readonly commitIndex: number;
  /** The GTID set of its server. */
  readonly executed: string;
  /** Where its log begins. */
  readonly firstIndex: number;
  readonly snapshots: SnapshotStatus | undefined;
  readonly mysqlVersion: string;
  /** The size of its MySQL's data; 0 if unknown. */
  readonly dataBytes: number;
  /** The settings of the cluster's leader; null while no leader reports them. */
  readonly settings: ServerSettings | null;
}

/**
 * The nodes that answer, the best one to read from first: a follower that has all, so that the
 * leader is left alone. `known` grows by those that the cluster names. Rejects when none answers.
 */
export async function findLogNodes(known: Map<string, AdminAddress>): Promise<readonly LogNode[]> {
  const attempts = [...known.values()].map(async (address) => ({
    admin: address,
    cluster: await fetchCluster(address),
  }));
  const { admin, cluster } = await Promise.any(attempts).catch((thrown: AggregateError) => {
    throw thrown.errors[0];
  });
  const statuses = reachedOf(cluster).filter(
    ({ mysql, raft }) =>
      ![witnessRole, waitingRole].includes(mysql.role) &&
      raft.installingIndex === null &&
      !raft.isRemoved,
  );
  const settings = settingsOf(statuses.find(({ raft }) => raft.role === 'leader'));
  // Who was asked is reached as it was; its own name for itself may mean nothing here.
  const placeOf = (status: NodeStatus): AdminAddress =>
    status.node === cluster.askedNode ? admin : addressOf(status, admin);
  const secret = await localSecret(admin, reachedOf(cluster).map(placeOf));
  const nodes = statuses.toSorted(byEase).map((status) => ({
    id: status.node,
    clusterId: status.clusterId,
    address: { ...placeOf(status), ...secret },
    isPrimary: status.mysql.role === 'primary',
    commitIndex: status.raft.commitIndex,
    executed: status.mysql.gtidExecuted,
    firstIndex: status.raft.firstIndex,
    snapshots: status.snapshots,
    mysqlVersion: status.mysql.version,
    dataBytes: dataBytesOf(status),
    settings,
  }));
  for (const { address } of nodes) known.set(`${address.host} ${address.port}`, address);
  return nodes;
}

/** Without a password, the secret of this host's node lets a backup in at all the others. */
async function localSecret(
  { authorization }: AdminAddress,
  addresses: readonly AdminAddress[],
): Promise<Pick<AdminAddress, 'localNode'>> {
  if (authorization !== undefined) return {};
  for (const address of addresses) {
    const localNode = await localNodeAt(address).catch(() => null);
    if (localNode !== null) return { localNode };
  }
  return {};
}

function settingsOf(leader: NodeStatus | undefined): ServerSettings | null {
  if (leader?.sharedOptions === undefined) return null;
  return { mysqlSeries: seriesOf(leader.mysql.version), options: leader.sharedOptions };
}

/** Followers before the leader, and those that have more of the log before others. */
function byEase(left: NodeStatus, right: NodeStatus): number {
  const ease = ({ raft }: NodeStatus): number => (raft.role === 'follower' ? 1 : 0);
  return ease(right) - ease(left) || right.raft.commitIndex - left.raft.commitIndex;
}

function addressOf({ admin = '' }: NodeStatus, asked: AdminAddress): AdminAddress {
  const { host = null, port = 0 } = readAddress(admin) ?? {};
  return host === null ? asked : { ...asked, host, port };
}

/**
 * What the node has committed from `first` on. Ends when the node has said all, is gone, or has
 * been silent for too long: whoever reads looks at what came.
 */
export async function* readNodeLog(
  { address }: LogNode,
  order: { readonly first: number; readonly isFollowed: boolean; readonly clock: Clock },
  signal: AbortSignal,
): AsyncGenerator<readonly LogFrame[]> {
  const { first, isFollowed, clock } = order;
  const path = `/log?first=${first}${isFollowed ? '&follow' : ''}`;
  const response = await askNode(address, path, {});
  if (!response.ok) throw await refusalOf(response);
  const reader = response.body?.getReader();
  if (reader === undefined) return;
  const stop = (): void => void reader.cancel().catch(() => undefined);
  signal.addEventListener('abort', stop, { once: true });
  const cutter = new FrameCutter();
  try {
    for (;;) {
      const endPatience = after(clock, silenceMs, stop);
      const { value } = await reader.read().finally(endPatience);
      if (value === undefined || signal.aborted) return;
      yield cutter.push(value);
    }
  } finally {
    signal.removeEventListener('abort', stop);
    stop();
  }
}

export function newestSnapshotNode(nodes: readonly LogNode[]): LogNode | undefined {
  const newest = ({ snapshots }: LogNode): number => snapshots?.held.at(-1)?.index ?? 0;
  return nodes.toSorted((one, other) => newest(other) - newest(one))[0];
}

/** A snapshot that the node holds. */
export function openNodeCopy(
  { address }: LogNode,
  snapshot: SnapshotLabel,
  around: Parameters<typeof openRemoteCopy>[2],
): Promise<SnapshotCopy> {
  const get = async (path: string, signal: AbortSignal): Promise<AsyncIterable<Uint8Array>> => {
    const response = await askNode(address, path, { signal });
    if (!response.ok || response.body === null) throw await refusalOf(response);
    return response.body;
  };
  return openRemoteCopy(snapshot, get, around);
}

/** Has the cluster keep what the backup needs next. Never rejects: it is said again and again. */
export async function tellPlace(
  { address }: LogNode,
  place: Omit<ReaderPlace, 'seenAt'>,
): Promise<void> {
  await askNode(address, '/backup', { body: place, timeoutMs: silenceMs })
    .then(answerOf)
    .catch(() => undefined);
}
