import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import type { RowDataPacket } from 'mysql2/promise';
import type { OldServerAddress } from '../../cli/import/old-server.ts';
import { mysqldOfSeries } from '../run/other-mysql.ts';
import { StockMySql } from './stock-mysql.ts';

// Real servers of older series, as sources of an import.

export const sourceSeries = ['5.7', '8.0', '8.4'] as const;
export type SourceSeries = (typeof sourceSeries)[number];
export const sourcePassword = 'only-for-tests';

export interface SourceOptions {
  readonly series: SourceSeries;
  /** The default is true. */
  readonly hasGtids?: boolean;
  /** The time zone of the server's host. */
  readonly zone?: string;
  /** Further arguments of mysqld. */
  readonly options?: readonly string[];
  /** See `StockMySql.start`. Such files have their accounts already. */
  readonly files?: string;
  readonly elsewhere?: Readonly<Record<string, string>>;
}

/** Managed services withhold SUPER. Without RELOAD, there is no global read lock either. */
const managedPrivileges = `SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, PROCESS, REFERENCES, INDEX,
  ALTER, SHOW DATABASES, CREATE TEMPORARY TABLES, LOCK TABLES, EXECUTE, REPLICATION SLAVE,
  REPLICATION CLIENT, CREATE VIEW, SHOW VIEW, CREATE ROUTINE, ALTER ROUTINE, CREATE USER, EVENT, TRIGGER`;

/**
 * Starts a server with the defaults of its series and an empty binlog. The account `mover` has all
 * privileges, and `managed` has those of a managed service.
 */
export async function startSource(wanted: SourceOptions): Promise<StockMySql> {
  const mysqld = mysqldOfSeries(wanted.series);
  // The package of 5.7 does not find its error messages by itself.
  const messages = `--lc-messages-dir=${join(mysqld, '../../share/mysql')}`;
  const server = await StockMySql.start({
    ...wanted,
    installation: {
      mysqldCommand: [...(wanted.zone ? ['env', `TZ=${wanted.zone}`] : []), mysqld],
      mysqldOptions: [messages],
    },
    options: [
      ...[`--server-id=${randomInt(5_000_000, 2 ** 31)}`, '--bind-address=127.0.0.1'],
      ...['--log-bin=binlog', '--log-slave-updates'],
      ...(wanted.hasGtids === false ? ['--gtid-mode=OFF', '--enforce-gtid-consistency=OFF'] : []),
      ...(wanted.options ?? []),
    ],
  });
  if (wanted.files !== undefined) return server;
  const root = await server.connect();
  await root.query('SET sql_log_bin = OFF');
  for (const [user, privileges] of Object.entries({ mover: 'ALL', managed: managedPrivileges })) {
    await root.query(`CREATE USER ${user} IDENTIFIED BY '${sourcePassword}'`);
    await root.query(`GRANT ${privileges} ON *.* TO ${user} WITH GRANT OPTION`);
  }
  root.destroy();
  return server;
}

export function addressOf({ port }: StockMySql, user = 'mover'): OldServerAddress {
  return { user, host: '127.0.0.1', port, password: sourcePassword };
}

/** Makes one server a read-only replica of another, from the start of that server's binlog. */
export async function replicate(replica: StockMySql, primary: StockMySql): Promise<void> {
  const root = await replica.connect();
  const [[row]] = await root.query<RowDataPacket[]>(
    "SELECT VERSION() LIKE '5.%' AS is_old, @@gtid_mode = 'ON' AS has_gtids",
  );
  const channel = `SOURCE_HOST = '127.0.0.1', SOURCE_PORT = ${primary.port}, SOURCE_USER = 'mover',
    SOURCE_PASSWORD = '${sourcePassword}', SOURCE_AUTO_POSITION = ${row?.['has_gtids']}`;
  const statements = row?.['is_old']
    ? [`CHANGE MASTER TO ${channel.replaceAll('SOURCE_', 'MASTER_')}`, 'START SLAVE']
    : [`CHANGE REPLICATION SOURCE TO ${channel}, GET_SOURCE_PUBLIC_KEY = 1`, 'START REPLICA'];
  for (const sql of [...statements, 'SET GLOBAL super_read_only = ON']) await root.query(sql);
  root.destroy();
}
