import { randomBytes } from 'node:crypto';
import { escape as quote } from 'mysql2';
import { assert } from '../../../base/assert.ts';
import {
  parseWayBack,
  type WayBack,
  wayBackAttribute,
  wayBackSql,
  wayBackUser,
} from '../../../mysql-bridge/consumers/way-back.ts';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { identifiedByHash } from '../../../mysql-bridge/server/accounts/stored-password.ts';
import {
  isAtLeast,
  type SslMode,
  type SslServer,
} from '../../../mysql-bridge/server/client/ssl-mode.ts';
import type { SqlRow } from '../../../mysql-bridge/server/connection/sql-session.ts';
import { checkFenced } from './source-fence.ts';
import { executedGtids, type RunSql, readValue } from './sql.ts';

// The replication channel through which the old server follows the cluster after the cutover.

export interface BothSides {
  readonly source: RunSql;
  readonly cluster: RunSql;
}

interface Address {
  readonly host: string;
  readonly port: number;
}

/** How the source verifies the nodes. The channel is always encrypted. */
export interface WayBackSsl {
  readonly mode: SslMode;
  /** The path of the cluster's `ca.pem` on the source's host. */
  readonly caPath?: string | undefined;
}

export const monitorUser = 'binraft-monitor';
const channel = 'binraft';
export const forChannel: string = `FOR CHANNEL '${channel}'`;
const account = `'${wayBackUser}'@'%'`;
const connectPollMs = 50;
/** The channel tries each port for about this long. */
const connectMsMax = 3000;

/** Creates the accounts and a stopped channel. The source must still be writable. */
export async function prepareWayBack(
  { source, cluster }: BothSides,
  sourceAddress: SslServer,
  binlogPorts: readonly Address[],
  ssl: WayBackSsl = { mode: 'REQUIRED' },
): Promise<WayBack['monitor']> {
  const [first] = binlogPorts;
  assert(first !== undefined, 'a cluster that takes writes has a binlog port');
  const password = newPassword();
  await dropWayBackAccount(cluster);
  await cluster(`CREATE USER ${account} ${await identifiedByHash(password)} PASSWORD EXPIRE NEVER`);
  await cluster(`GRANT REPLICATION SLAVE ON *.* TO ${account}`);
  // A replica that can change its source asks each source whether it is in a group.
  await cluster(`GRANT SELECT ON performance_schema.replication_group_members TO ${account}`);
  await source(
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = ${quote(first.host)}, SOURCE_PORT = ${first.port},
       SOURCE_USER = '${wayBackUser}', SOURCE_PASSWORD = '${password}', SOURCE_SSL = 1,
       SOURCE_SSL_CA = ${quote(isAtLeast(ssl.mode, 'VERIFY_CA') ? ssl.caPath : '')},
       SOURCE_SSL_VERIFY_SERVER_CERT = ${Number(ssl.mode === 'VERIFY_IDENTITY')},
       SOURCE_AUTO_POSITION = 1, SOURCE_CONNECTION_AUTO_FAILOVER = 1, SOURCE_RETRY_COUNT = 2,
       SOURCE_CONNECT_RETRY = 1, SOURCE_HEARTBEAT_PERIOD = 1 ${forChannel}`,
  );
  await unlogged(source, async () => {
    for (const { host, port } of binlogPorts)
      await source(
        `SELECT asynchronous_connection_failover_add_source('${channel}', ${quote(host)}, ${port}, '')`,
      );
  });
  await tryChannel(source, binlogPorts.length);
  return await createMonitor(source, sourceAddress);
}

/** Finds a firewall before writes are paused. The applier does not run, so nothing is applied. */
async function tryChannel(source: RunSql, portCount: number): Promise<void> {
  await source(`START REPLICA IO_THREAD ${forChannel}`);
  for (let failingMs = 0; ; await source(`DO SLEEP(${connectPollMs / 1000})`)) {
    const status = await channelStatus(source);
    if (status?.['Source_UUID']) break;
    if (status?.['Last_IO_Error']) failingMs += connectPollMs;
    if (failingMs > portCount * connectMsMax)
      throw new Error(`the source cannot connect to a binlog port: ${status?.['Last_IO_Error']}`);
  }
  await source(`STOP REPLICA ${forChannel}`);
  await source(`RESET REPLICA ${forChannel}`);
}

async function createMonitor(
  source: RunSql,
  { host, port, ssl }: SslServer,
): Promise<WayBack['monitor']> {
  const password = newPassword();
  await unlogged(source, async () => {
    await dropMonitor(source);
    await source(
      `CREATE USER '${monitorUser}' IDENTIFIED BY '${password}' WITH MAX_USER_CONNECTIONS 4 PASSWORD EXPIRE NEVER`,
    );
  });
  const [cipher] = await source("SHOW SESSION STATUS LIKE 'Ssl_cipher'");
  const hasTls = Boolean(cipher?.['Value']);
  return { host, port, user: monitorUser, password, hasTls, ...(ssl && { ssl }) };
}

/** Returns when a transaction of the cluster has arrived at the source. */
export async function startWayBack(sides: BothSides, wayBack: WayBack): Promise<void> {
  const attribute = { [wayBackAttribute]: Buffer.from(JSON.stringify(wayBack)).toString('base64') };
  await sides.cluster(`ALTER USER ${account} ATTRIBUTE '${JSON.stringify(attribute)}'`);
  await sides.source(`START REPLICA ${forChannel}`);
  await drainWayBack(sides);
}

/**
 * Waits until the source has all that the cluster has committed, and checks that it has no more.
 */
export async function drainWayBack({ source, cluster }: BothSides): Promise<void> {
  const wayBack = await readWayBack(cluster);
  await waitForGtids(
    source,
    (await executedGtids(cluster)).subtract(GtidSet.parse(wayBack.clusterGtids)),
  );
  await checkFenced(source);
  const later = (await executedGtids(source)).subtract(GtidSet.parse(wayBack.sourceGtids));
  // The source can apply a transaction just before the primary lists it as executed.
  if ((await readValue(cluster, `SELECT WAIT_FOR_EXECUTED_GTID_SET('${later}', 5)`)) !== '0')
    throw new Error(
      `the source has taken writes since the cutover (${later.subtract(await executedGtids(cluster))})`,
    );
}

export async function waitForGtids(source: RunSql, gtids: GtidSet): Promise<void> {
  const hasArrived = async (): Promise<boolean> =>
    (await readValue(source, `SELECT WAIT_FOR_EXECUTED_GTID_SET('${gtids}', 1)`)) === '0';
  while (!(await hasArrived())) {
    const status = await channelStatus(source);
    const isRunning =
      status?.['Replica_SQL_Running'] === 'Yes' && status['Replica_IO_Running'] !== 'No';
    if (!(isRunning || (await hasArrived())))
      throw new Error(
        `replication from the cluster has stopped at the source: ${(await channelError(source)) ?? 'it reports no error'}`,
      );
  }
}

/** The channel's latest error; null if it has none. */
export async function channelError(source: RunSql): Promise<string | null> {
  const status = await channelStatus(source);
  if (status === undefined) return `the channel '${channel}' does not exist`;
  // The status only says that a worker has failed.
  const worker = await readValue(
    source,
    `SELECT last_error_message FROM performance_schema.replication_applier_status_by_worker
     WHERE channel_name = '${channel}' AND last_error_number <> 0`,
  );
  return worker ?? (String(status['Last_SQL_Error'] || status['Last_IO_Error']) || null);
}

export async function readWayBack(cluster: RunSql): Promise<WayBack> {
  const sql = `SELECT ${wayBackSql} FROM mysql.user WHERE User = '${wayBackUser}' AND Host = '%'`;
  const wayBack = parseWayBack(await readValue(cluster, sql));
  if (wayBack === undefined) throw new Error(`the cluster no longer has the account ${account}`);
  return wayBack;
}

export async function removeChannel(source: RunSql): Promise<void> {
  if ((await channelStatus(source)) !== undefined) {
    await source(`STOP REPLICA ${forChannel}`);
    await source(`RESET REPLICA ALL ${forChannel}`);
  }
  const listed = await source(
    `SELECT host AS host, port AS port FROM mysql.replication_asynchronous_connection_failover WHERE channel_name = '${channel}'`,
  );
  await unlogged(source, async () => {
    for (const { host, port } of listed)
      await source(
        `SELECT asynchronous_connection_failover_delete_source('${channel}', ${quote(String(host))}, ${port}, '')`,
      );
  });
}

/** The source must be writable. */
export async function dropMonitor(source: RunSql): Promise<void> {
  await source(`DROP USER IF EXISTS '${monitorUser}'`);
}

export async function dropWayBackAccount(cluster: RunSql): Promise<void> {
  await cluster(`DROP USER IF EXISTS ${account}`);
}

async function channelStatus(source: RunSql): Promise<SqlRow | undefined> {
  return (await source('SHOW REPLICA STATUS')).find((row) => row['Channel_Name'] === channel);
}

/** Keeps statements from the source's own replicas. */
export async function unlogged(source: RunSql, work: () => Promise<void>): Promise<void> {
  await source('SET sql_log_bin = 0');
  await work();
  await source('SET sql_log_bin = 1');
}

/** A channel takes 32 characters, and a password policy may ask for several of each kind. */
function newPassword(): string {
  return `${randomBytes(18).toString('base64url')}aaZZ19-_`;
}
