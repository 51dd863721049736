import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { SystemClock } from '../../base/clock.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { BinlogPosition } from '../../mysql-bridge/formats/binlog/position.ts';
import { DumpClient } from '../../mysql-bridge/server/client/dump-client.ts';
import type { TestMySql } from '../support/mysql-server.ts';
import { until } from './source-support.ts';

// Attaches a second semisynchronous replica beside a server's intake (HAZARDS H11). Any account
// with the replication privilege can do that, which means an administrator.

const clock = new SystemClock();
/** The plugin's `kTraceDetail`, which logs each ack that the server receives. */
const traceDetail = 16;
const acksPeriodMs = 20;

/** A position after every binlog file, whether MySQL compares the names as text or as numbers. */
export const farFile: BinlogPosition = { file: 'binlog.2147483647', offset: 4n };

export async function executedOn(connection: Connection): Promise<GtidSet> {
  const [rows] = await connection.query<RowDataPacket[]>('SELECT @@GLOBAL.gtid_executed AS e');
  return GtidSet.parse(String(rows[0]?.['e']).replaceAll('\n', ''));
}

/** A position beyond anything that the server will write to its current binlog file. */
export async function farInPresentFile(connection: Connection): Promise<BinlogPosition> {
  const [rows] = await connection.query<RowDataPacket[]>('SHOW BINARY LOG STATUS');
  return { file: String(rows[0]?.['File']), offset: 1n << 62n };
}

/**
 * Connects, acknowledges `position` until the server has logged it, and disconnects. Resolves when
 * the server no longer counts the replica.
 */
export async function rogueComesAndGoes(mysql: TestMySql, position: BinlogPosition): Promise<void> {
  const connection = await mysql.connect();
  await connection.query(
    `SET GLOBAL rpl_semi_sync_source_trace_level = ${traceDetail}, GLOBAL log_error_verbosity = 3`,
  );
  const before = linesNaming(mysql, position);
  const rogue = await DumpClient.open({
    endpoint: { kind: 'unix', path: mysql.server.socketPath },
    account: mysql.account,
    serverId: 4_294_967_000,
    replicaUuid: '0badc0de-0000-4000-8000-00000000beef',
    heartbeatPeriodMs: 1_000,
    isSemisync: true,
    loginTimeoutMs: 60_000,
    clock,
  });
  const ended = Promise.withResolvers<void>();
  rogue.start((await executedOn(connection)).encode(), {
    onPieces: () => undefined,
    onEnd: (error) => ended.reject(error),
  });
  // MySQL may take a second to start reading a new replica's socket.
  const stop = clock.every(acksPeriodMs, () => rogue.sendAck(position));
  const received = until(() => Promise.resolve(linesNaming(mysql, position) > before));
  await Promise.race([received, ended.promise]);
  ended.promise.catch(() => undefined);
  stop();
  await rogue.close();
  await until(async () => (await countedReplicas(connection)) === '1');
  await connection.query('SET GLOBAL rpl_semi_sync_source_trace_level = 0');
}

async function countedReplicas(connection: Connection): Promise<string> {
  const [rows] = await connection.query<RowDataPacket[]>(
    "SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_source_clients'",
  );
  return String(rows[0]?.['Value']);
}

/** Counts the lines of the server's log that name this position. */
function linesNaming(mysql: TestMySql, { file, offset }: BinlogPosition): number {
  const directory = join(mysql.directory, 'log');
  const text = readdirSync(directory).map((name) => readFileSync(join(directory, name), 'utf8'));
  const position = new RegExp(`${file}.*\\b${offset}\\b`);
  return text.flatMap((log) => log.split('\n')).filter((line) => position.test(line)).length;
}
