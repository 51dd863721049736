import { OperationalError } from '../../base/errors.ts';
import { isCuredByCopy } from '../../mysql-bridge/replication/role/core/applier-errors.ts';
import { canGiveData } from '../../mysql-bridge/storage/snapshot/core/data-versions.ts';
import { type ClusterStatus, type NodeStatus, reachedOf } from './status/node-status.ts';

/** The state of the cluster, as `binraft repair --keep` needs it. */
export interface KeepPlan {
  readonly isPrimary: boolean;
  readonly appliedIndex: number;
  /** The replicas that refuse a transaction. */
  readonly stuck: readonly string[];
}

/** Throws ADMIN_REFUSED if the data of this node could not replace that of the others. */
export function keepPlan(cluster: ClusterStatus, id: string): KeepPlan {
  const servers = reachedOf(cluster).filter(({ mysql }) => mysql.version !== '');
  const kept = servers.find(({ node }) => node === id);
  const obstacle = kept ? obstacleOf(kept, servers) : 'no node of that name answers and runs MySQL';
  if (kept === undefined || obstacle !== null)
    throw new OperationalError('ADMIN_REFUSED', `cannot keep the data of ${id}: ${obstacle}`);
  const stuck = servers.filter(
    ({ mysql: { standstill } }) => standstill && isCuredByCopy(standstill),
  );
  return {
    isPrimary: kept.mysql.role === 'primary',
    appliedIndex: kept.mysql.appliedIndex,
    stuck: stuck.map(({ node }) => node),
  };
}

function obstacleOf({ mysql }: NodeStatus, servers: readonly NodeStatus[]): string | null {
  if (mysql.role === 'rebuilding') return 'it is marked for rebuild';
  if (mysql.standstill)
    return 'it cannot apply the log; get it past that with `binraft replay` first';
  if (mysql.repair?.damage) return mysql.repair.damage;
  const other = servers.find((server) => !canGiveData(mysql.version, server.mysql.version));
  if (other === undefined) return null;
  return `its copy cannot run on MySQL ${other.mysql.version} of ${other.node}; finish the upgrade first`;
}
