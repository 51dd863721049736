import type { Connection } from 'mysql2/promise';
import type { Strike, StruckFault } from '../../../fault-test/nemesis/nemesis.ts';
import { allNodesBack } from '../../../fault-test/nemesis/recovery.ts';
import type { ServingLeader } from '../../../tools/scratch/serving-leader.ts';
import { eventually } from '../../support/eventually.ts';
import { lifeOf } from '../../support/processes.ts';
import { connectRoot } from '../../support/root-connection.ts';
import type { FaultSite } from '../site.ts';
import { nodeOf, randomFollower } from './sql-faults.ts';

// An administrator writes with the binlog turned off (HAZARDS N8, H10).

const seenMs = 60_000;
const codeOfVerdict = 'MYSQL_BINLOG_OFF';
const downRoles: readonly string[] = ['condemning', 'rebuilding'];

/** The primary must give up leadership, and be rebuilt. */
export async function unloggedOnPrimary(
  { site }: Strike<FaultSite>,
  leader: ServingLeader,
): Promise<StruckFault> {
  return await unlogged(site, leader.id, async (root) => {
    await root.query('SET SESSION sql_log_bin = 0');
  });
}

/** Turns the binlog off on a replica, with the statements at the start of a mysqldump file. */
export async function unloggedOnFollower(
  strike: Strike<FaultSite>,
  leader: ServingLeader,
): Promise<StruckFault> {
  return await unlogged(strike.site, randomFollower(strike, leader).id, async (root) => {
    await root.query('SET GLOBAL read_only = 0');
    await root.query('SET @MYSQLDUMP_TEMP_LOG_BIN = @@SESSION.SQL_LOG_BIN');
    await root.query('SET @@SESSION.SQL_LOG_BIN= 0');
  });
}

/**
 * The fault is confirmed when the node reports why its server is down. The server may be killed at
 * any time after the first statement.
 */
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
  const written = await turnOff(root)
    .then(() => root.query(`CREATE DATABASE unlogged_${id}`))
    .then(() => 'was made')
    .catch(() => 'did not get through');
  const reason = await verdictOf(site, id);
  return {
    atMs,
    confirmed: reason !== null,
    isMajorityWhole: true,
    detail: `a database without binlog on ${id}, process ${pid}, ${written}; ${reason ?? 'NOT condemned'}`,
    end: () => allNodesBack(site, [server]),
  };
}

/** The reason that the node reports while it keeps its server down. */
async function verdictOf(site: FaultSite, id: string): Promise<string | null> {
  const said = eventually(
    async () => {
      const { role, reason } = (await site.status(id))?.mysql ?? { role: '', reason: '' };
      return downRoles.includes(role) && reason.includes(codeOfVerdict)
        ? `${role}: ${reason}`
        : null;
    },
    `${id} says why its server is down`,
    seenMs,
  );
  return await said.catch(() => null);
}
