import { after, type Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { addressText, readAddress } from '../../base/host.ts';
import type { SnapshotCopy } from '../../mysql-bridge/server/copy/snapshot-files.ts';
import type {
  ReaderPosition,
  SnapshotLabel,
  SnapshotStatus,
} from '../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import { openRemoteCopy } from '../../node/admin/snapshot-transfer.ts';
import { FrameCutter, type LogFrame } from '../../node/backup/log-frames.ts';
import { type ServerSettings, seriesOf } from '../../node/backup/server-settings.ts';
import { waitingRole, witnessRole } from '../../node/cluster/status/cluster-summary.ts';
import { ClusterView } from '../../node/cluster/status/cluster-view.ts';
import type { ClusterStatus, NodeStatus } from '../../node/cluster/status/node-status.ts';
import { reachedOf } from '../../node/cluster/status/node-status.ts';
import { otherHistoryReason, prevailingSide } from '../../node/cluster/status/other-history.ts';
import { dataBytesOf } from '../../node/cluster/status/snapshot-space.ts';
import { SnapshotGoneError } from '../../raft/errors.ts';
import type { AdminAddress } from '../client/admin-client.ts';
import {
  AdminUnreachableError,
  answerOf,
  askNode,
  fetchCluster,
  localNodeAt,
  refusalOf,
} from '../client/admin-client.ts';
import { resumingCopy } from './resuming-copy.ts';

/** The read timeout. A node that is in contact with a leader sends a heartbeat every second. */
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
  /** The first index that its log still has. */
  readonly firstIndex: number;
  readonly snapshots: SnapshotStatus | undefined;
  readonly mysqlVersion: string;
  /** Its wall clock when it answered. Early versions do not report it. */
  readonly clockMs: number | undefined;
  /** The size of its MySQL's data; 0 if unknown. */
  readonly dataBytes: number;
  /** The settings of the cluster's leader; null while no leader reports them. */
  readonly settings: ServerSettings | null;
}

/**
 * Returns the nodes that answer, with the best log source first: an up-to-date follower, to spare
 * the leader. Adds their addresses to `known`. Rejects if no node answers.
 */
export async function findLogNodes(known: Map<string, AdminAddress>): Promise<readonly LogNode[]> {
  const attempts = [...known.values()].map(async (address) => ({
    admin: address,
    cluster: await fetchOwnCluster(address),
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
  // The queried node keeps the address that reached it, because its own name may not resolve here.
  const adminOf = (status: NodeStatus): AdminAddress =>
    status.node === cluster.askedNode ? admin : addressOf(status, admin);
  const secret = await localSecret(admin, reachedOf(cluster).map(adminOf));
  const nodes = statuses.toSorted(byPreference).map((status) => ({
    id: status.node,
    clusterId: status.clusterId,
    address: { ...adminOf(status), ...secret },
    isPrimary: status.mysql.role === 'primary',
    commitIndex: status.raft.commitIndex,
    executed: status.mysql.gtidExecuted,
    firstIndex: status.raft.firstIndex,
    snapshots: status.snapshots,
    mysqlVersion: status.mysql.version,
    clockMs: status.clockMs,
    dataBytes: dataBytesOf(status),
    settings,
  }));
  for (const { address } of nodes) known.set(`${address.host} ${address.port}`, address);
  return nodes;
}

/** Rejects also if the node may hold another cluster than the other members. */
async function fetchOwnCluster(address: AdminAddress): Promise<ClusterStatus> {
  const cluster = await fetchCluster(address);
  if (prevailingSide(new ClusterView(cluster)) === 'reached') return cluster;
  throw new AdminUnreachableError(addressText(address.host, address.port), otherHistoryReason);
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
  if (leader?.recordedOptions === undefined) return null;
  return { mysqlSeries: seriesOf(leader.mysql.version), options: leader.recordedOptions };
}

/** Sorts followers before the leader, and then by descending commit index. */
function byPreference(left: NodeStatus, right: NodeStatus): number {
  const preference = ({ raft }: NodeStatus): number => (raft.role === 'follower' ? 1 : 0);
  return preference(right) - preference(left) || right.raft.commitIndex - left.raft.commitIndex;
}

function addressOf({ admin = '' }: NodeStatus, asked: AdminAddress): AdminAddress {
  const { host = null, port = 0 } = readAddress(admin) ?? {};
  return host === null ? asked : { ...asked, host, port };
}

/**
 * Streams the node's committed log from `first` on. The stream also ends if the node goes away or
 * is silent for too long, so the caller must check how far it got.
 */
export async function* readNodeLog(
  { address }: LogNode,
  request: { readonly first: number; readonly isFollowed: boolean; readonly clock: Clock },
  signal: AbortSignal,
): AsyncGenerator<readonly LogFrame[]> {
  const { first, isFollowed, clock } = request;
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
      const cancelTimeout = after(clock, silenceMs, stop);
      const { value } = await reader.read().finally(cancelTimeout);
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

/** Opens a snapshot that the node holds. */
export async function openNodeCopy(
  { address }: LogNode,
  snapshot: SnapshotLabel,
  context: Parameters<typeof openRemoteCopy>[2],
): Promise<SnapshotCopy> {
  const get = async (path: string, signal: AbortSignal): Promise<AsyncIterable<Uint8Array>> => {
    const response = await askNode(address, path, { signal });
    if (response.ok && response.body !== null) return response.body;
    const refusal = await refusalOf(response);
    throw response.status === 410 ? new SnapshotGoneError(snapshot.index) : refusal;
  };
  return resumingCopy(await openRemoteCopy(snapshot, get, context), context);
}

/** Asks the cluster to retain what the backup needs next. Never rejects, because it is repeated. */
export async function reportBackupPosition(
  { address }: LogNode,
  position: Omit<ReaderPosition, 'seenAt'>,
): Promise<void> {
  await askNode(address, '/backup', { body: position, timeoutMs: silenceMs })
    .then(answerOf)
    .catch(() => undefined);
}
