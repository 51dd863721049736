import { scaledDeadline } from '../../../base/deadline.ts';
import type { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { findReadReplicas } from '../../cluster/read-replicas.ts';
import type { ClusterStatus, NodeStatus } from '../../cluster/status/node-status.ts';
import { ChangesError } from '../errors.ts';
import type { NodeEndpoint, TurnOptions } from '../node-turns.ts';
import type { CopySession } from './copy-session.ts';

// The checks that let an initial copy read a replica instead of the primary.

export interface ReplicaPort {
  /** The read-only port of a node. */
  readonly endpoint: NodeEndpoint;
  /** Identifies that node's own server. The port may lead to another one. */
  readonly serverId: number;
}

export interface ReplicaPorts {
  /** Null if it is not available. */
  status(): Promise<ClusterStatus | null>;
  portOf(replica: NodeStatus): Promise<ReplicaPort | undefined> | ReplicaPort | undefined;
}

const catchUpSecondsMax = scaledDeadline(10_000) / 1000;

/** Rejects unless the session is on that server, and the server has applied `committed`. */
export async function expectCurrent(
  session: CopySession,
  { serverId }: ReplicaPort,
  committed: GtidSet,
): Promise<void> {
  const [id, isLate] = (
    await session.query(
      `SELECT @@server_id, WAIT_FOR_EXECUTED_GTID_SET('${committed}', ${catchUpSecondsMax})`,
    )
  ).flat();
  if (id !== String(serverId)) throw unavailable('its read-only port leads to another server');
  if (isLate !== '0') throw unavailable('it is behind');
}

/** Call it once the snapshot is open. Rejects unless the nodes have verified all its statements. */
export async function expectVerified(
  node: string,
  replicas: ReplicaPorts,
  { clock, signal }: TurnOptions,
): Promise<void> {
  const isWanted = (id: string): boolean => id === node;
  const [found] = await findReadReplicas({ status: replicas.status, isWanted, clock, signal });
  if (found === undefined) throw unavailable('it is not healthy, or its data is not verified');
}

function unavailable(reason: string): ChangesError {
  return new ChangesError('CHANGES_UNAVAILABLE', reason);
}
