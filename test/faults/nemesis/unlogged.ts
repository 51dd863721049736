import type { Connection } from 'mysql2/promise';
import type { Strike, StruckFault } from '../../../cli/fault-test/nemesis/nemesis.ts';
import { allNodesBack } from '../../../cli/fault-test/nemesis/recovery.ts';
import type { ServingLeader } from '../../../cli/scratch/serving-leader.ts';
import { eventually } from '../../support/eventually.ts';
import { isDead, lifeOf } from '../../support/processes.ts';
import { connectRoot } from '../../support/root-connection.ts';
import type { FaultSite } from '../site.ts';
import { nodeOf, runningReplica } from './sql-faults.ts';

// An administrator writes with the binlog turned off (HAZARDS N8, H10).

/**
 * Up to three comparisons of all data, a switchover and a clone come first. Late in a run, each
 * comparison and the clone take about a minute.
 */
const seenMs = 600_000;

/** The primary must hand over, and be reseeded. */
export async function unloggedOnPrimary(
  { site }: Strike<FaultSite>,
  leader: ServingLeader,
): Promise<StruckFault> {
  return await unlogged(site, leader.id, async (root) => {
    await root.query('SET SESSION sql_log_bin = 0');
  });
}

/** Turns the binlog off on a replica, with the statements at the start of a mysqldump file. */
export async function unloggedOnFollower(strike: Strike<FaultSite>): Promise<StruckFault> {
  const { node } = await runningReplica(strike);
  return await unlogged(strike.site, node.id, async (root) => {
    await root.query('SET GLOBAL read_only = 0');
    await root.query('SET @MYSQLDUMP_TEMP_LOG_BIN = @@SESSION.SQL_LOG_BIN');
    await root.query('SET @@SESSION.SQL_LOG_BIN= 0');
  });
}

/** The fault is confirmed when a comparison has had the server replaced. */
async function unlogged(
  site: FaultSite,
  id: string,
  turnOff: (root: Connection) => Promise<void>,
): Promise<StruckFault> {
  const node = nodeOf(site, id);
  const pid = (await site.status(id))?.mysql.pid ?? null;
  if (pid === null) throw new Error(`${id} runs no server`);
  const server = lifeOf(pid);
  await using root = await connectRoot(node);
  const atMs = performance.now();
  // The node may make a replica read-only again before the write.
  await eventually(async () => {
    await turnOff(root);
    return await root.query(`CREATE DATABASE unlogged_${id}`).catch(() => null);
  }, `${id} takes the write`);
  const isReplaced = await eventually(
    async () => isDead(server) || null,
    `${id} is reseeded`,
    seenMs,
  ).catch(() => false);
  return {
    atMs,
    confirmed: isReplaced,
    isMajorityWhole: true,
    detail: `a database without binlog on ${id}, process ${pid}; ${isReplaced ? '' : 'NOT '}reseeded`,
    end: () => allNodesBack(site, [server]),
  };
}
