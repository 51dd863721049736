import { z } from 'zod';
import { canGiveData, takersText } from '../../mysql-bridge/storage/snapshot/core/data-versions.ts';
import { barriersOf } from '../../mysql-bridge/storage/snapshot/core/snapshot-trust.ts';
import type { NodeStatus } from './status/node-status.ts';
import { versionOrder } from './status/version-order.ts';

// Whether a node without data could get some from a cluster, given its MySQL version. Pure.

export const dataSourcesSchema = z.object({
  /** The MySQL versions of the primary, and of all members that answer. */
  primary: z.string(),
  servers: z.array(z.string()),
  /** An empty server can replay the log, and needs no copy. */
  isLogWhole: z.boolean(),
});
export type DataSources = z.infer<typeof dataSourcesSchema>;

export function dataSourcesOf(leader: NodeStatus, reached: readonly NodeStatus[]): DataSources {
  const { mysql, raft, snapshots } = leader;
  const members = reached.filter(({ node }) => raft.peers.some(({ id }) => id === node));
  const withData = members.filter((one) => one.mysql.role === 'replica');
  return {
    primary: mysql.version,
    servers: [mysql.version, ...withData.map((one) => one.mysql.version)],
    isLogWhole: raft.firstIndex === 1 && barriersOf(snapshots?.suspicions ?? {}).length === 0,
  };
}

/** Null if a server of this version gets its data. Otherwise it names the versions that would. */
export function versionsNeeded(version: string, sources: DataSources): string | null {
  const { primary, servers, isLogWhole } = sources;
  const canFollow = (one: string): boolean => versionOrder(one, primary, 2) >= 0;
  const hasSource = isLogWhole || servers.some((server) => canGiveData(server, version));
  return canFollow(version) && hasSource ? null : takersText(servers.filter(canFollow));
}
