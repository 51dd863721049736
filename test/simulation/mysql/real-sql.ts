import type { Connection, ResultSetHeader, RowDataPacket } from 'mysql2/promise';
import { assert } from '../../../base/assert.ts';
import { formatGtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import { startStatement } from '../../../mysql-bridge/server/control/replica-channel.ts';
import { replicationAccount } from '../../integration/source-support.ts';
import { schemaChangeText } from './sql-text.ts';
import {
  type GlobalSettings,
  type RowChange,
  type SimAnswer,
  type SimRow,
  type SimStatement,
  settingNames,
} from './statements.ts';

// The statements of the model as SQL for a real server, and its answers as the model's.

const isolationNames = {
  'read-committed': 'READ COMMITTED',
  'repeatable-read': 'REPEATABLE READ',
  serializable: 'SERIALIZABLE',
} as const;

/** Runs a statement, and converts the result to the model's. Rejects as the connection does. */
export async function askReal(
  connection: Connection,
  statement: SimStatement,
  follow: readonly string[],
): Promise<SimAnswer> {
  switch (statement.kind) {
    case 'show-schema':
      return rows(await query(connection, schemaSql));
    case 'semisync-status':
      return rows(await query(connection, semisyncSql));
    case 'global-settings':
      return rows(await query(connection, settingsSql));
    case 'binlog-status': {
      const [status] = await query(connection, 'SHOW BINARY LOG STATUS');
      return {
        kind: 'rows',
        rows: [
          ['file', String(status?.['File'])],
          ['position', String(status?.['Position'])],
        ],
      };
    }
    case 'replica-status': {
      const [status] = await query(connection, 'SHOW REPLICA STATUS');
      return { kind: 'rows', rows: replicaRows(status ?? {}) };
    }
    case 'gtid-executed': {
      const [row] = await query(connection, 'SELECT @@GLOBAL.gtid_executed AS value');
      return { kind: 'value', value: String(row?.['value']).replaceAll(/\s/g, '') };
    }
    case 'read':
    case 'scan':
      return rows(await query(connection, readSql(statement)));
    case 'follow':
      return await execute(connection, follow);
    case 'change-source':
      return await execute(
        connection,
        follow.filter((sql) => sql.startsWith('CHANGE')),
      );
    default:
      return await execute(connection, sqlOf(statement));
  }
}

async function query(connection: Connection, sql: string): Promise<readonly RowDataPacket[]> {
  const [found] = await connection.query<RowDataPacket[]>(sql);
  return found;
}

async function execute(connection: Connection, statements: readonly string[]): Promise<SimAnswer> {
  let affected = 0;
  for (const sql of statements) {
    const [header] = await connection.query<ResultSetHeader>(sql);
    affected = header.affectedRows;
  }
  return { kind: 'ok', affected, gtid: null };
}

/** Each row's first two columns. */
function rows(found: readonly RowDataPacket[]): SimAnswer {
  return {
    kind: 'rows',
    rows: found.map((row): SimRow => {
      const [name = '', value = ''] = Object.values(row);
      return [String(name), String(value)];
    }),
  };
}

function readSql(statement: Extract<SimStatement, { kind: 'read' | 'scan' }>): string {
  if (statement.kind === 'scan') return `SELECT k, v FROM ${statement.table} ORDER BY k`;
  const keys = statement.keys.map(quote).join(', ');
  const locks = { share: ' FOR SHARE', update: ' FOR UPDATE', none: '' };
  return `SELECT k, v FROM ${statement.table} WHERE k IN (${keys}) ORDER BY FIELD(k, ${keys})${locks[statement.lock ?? 'none']}`;
}

function sqlOf(statement: SimStatement): readonly string[] {
  switch (statement.kind) {
    case 'ping':
      return ['DO 1'];
    case 'begin':
      return [statement.isReadOnly === true ? 'START TRANSACTION READ ONLY' : 'START TRANSACTION'];
    case 'commit':
      return ['COMMIT'];
    case 'rollback':
      return ['ROLLBACK'];
    case 'set-isolation':
      return [`SET SESSION TRANSACTION ISOLATION LEVEL ${isolationNames[statement.isolation]}`];
    case 'set-log-bin':
      return [`SET sql_log_bin = ${onOff(statement.isOn)}`];
    case 'write':
      return [writeSql(statement.table, statement.changes)];
    case 'replay':
      return [
        `SET gtid_next = '${formatGtid(statement.gtid)}'`,
        writeSql(statement.table, statement.changes),
      ];
    case 'create-table':
    case 'drop-table':
    case 'alter-table':
    case 'create-user':
    case 'drop-user':
      return [schemaChangeText(statement)];
    case 'set-global':
      return settingSql(statement.settings);
    case 'kill':
      return [`KILL ${statement.what === 'query' ? 'QUERY' : 'CONNECTION'} ${statement.session}`];
    case 'flush-binary-logs':
      return ['FLUSH BINARY LOGS'];
    case 'reset-binary-logs':
      return ['RESET BINARY LOGS AND GTIDS'];
    case 'reset-replica':
      return ['RESET REPLICA ALL'];
    case 'start-replica':
      return [startStatement(replicationAccount)];
    case 'stop-replica':
      return ['STOP REPLICA'];
    default:
      throw new Error(`no case says ${statement.kind} to a real server`);
  }
}

function writeSql(table: string, changes: readonly RowChange[]): string {
  const [first] = changes;
  assert(first !== undefined, 'a write changes something');
  if (changes.every(({ kind }) => kind === 'insert')) {
    const values = changes.map((change) =>
      change.kind === 'insert' ? `(${quote(change.key)}, ${quote(change.value)})` : '',
    );
    return `INSERT INTO ${table} VALUES ${values.join(', ')}`;
  }
  assert(changes.length === 1, 'SQL has no statement for changes of several kinds');
  return changeSql(table, first);
}

function changeSql(table: string, change: RowChange): string {
  const key = quote(change.key);
  switch (change.kind) {
    case 'insert':
      return `INSERT INTO ${table} VALUES (${key}, ${quote(change.value)})`;
    case 'put':
      return `INSERT INTO ${table} VALUES (${key}, ${quote(change.value)}) AS new ON DUPLICATE KEY UPDATE v = new.v`;
    case 'append':
      return `INSERT INTO ${table} VALUES (${key}, ${quote(change.value)}) AS new ON DUPLICATE KEY UPDATE v = CONCAT(${table}.v, ',', new.v)`;
    case 'add':
      return `UPDATE ${table} SET v = v + ${change.amount} WHERE k = ${key}`;
    case 'compare-and-set':
      return `UPDATE ${table} SET v = ${quote(change.to)} WHERE k = ${key} AND v = ${quote(change.from)}`;
    case 'delete':
      return `DELETE FROM ${table} WHERE k = ${key}`;
  }
}

function settingSql(settings: Partial<GlobalSettings>): readonly string[] {
  const names = Object.keys(settingNames) as (keyof GlobalSettings)[];
  return names.flatMap((name) => {
    const value = settings[name];
    if (value === undefined) return [];
    const text = typeof value === 'boolean' ? onOff(value) : value;
    return [`SET GLOBAL ${settingNames[name]} = ${text}`];
  });
}

function replicaRows(status: Record<string, unknown>): readonly SimRow[] {
  const states: Record<string, string> = { Yes: 'running', Connecting: 'connecting' };
  const state = (field: string): string => states[String(status[field])] ?? 'stopped';
  const error = (half: string): string => {
    const number = Number(status[`Last_${half}_Errno`] ?? 0);
    return number === 0 ? '' : `${number} ${status[`Last_${half}_Error`]}`;
  };
  return [
    ['receiver', state('Replica_IO_Running')],
    ['receiver_error', error('IO')],
    ['retrieved', String(status['Retrieved_Gtid_Set'] ?? '').replaceAll(/\s/g, '')],
    ['applier', state('Replica_SQL_Running')],
    ['applier_error', error('SQL')],
  ];
}

const schemaSql = `
  SELECT CONCAT('table ', table_name) AS n, table_comment AS c FROM information_schema.tables
    WHERE table_schema = 'sim'
  UNION ALL SELECT CONCAT('user ', user), '' FROM mysql.user WHERE host = '%' AND user REGEXP '^u[0-9]*$'
  ORDER BY n`;

const semisyncSql = `
  SELECT REPLACE(LOWER(variable_name), 'rpl_semi_sync_source_', '') AS n, variable_value AS c
    FROM performance_schema.global_status WHERE variable_name LIKE 'Rpl\\_semi\\_sync\\_source\\_%'
  UNION SELECT 'log_bin_set_at', UNIX_TIMESTAMP(set_time) FROM performance_schema.variables_info
    WHERE variable_name = 'sql_log_bin' AND set_user IS NOT NULL`;

const settingsSql = `
  SELECT 'eventScheduler' AS n, IF(@@GLOBAL.event_scheduler = 'ON', 'true', 'false') AS c
  UNION ALL SELECT 'readOnly', IF(@@GLOBAL.read_only, 'true', 'false')
  UNION ALL SELECT 'superReadOnly', IF(@@GLOBAL.super_read_only, 'true', 'false')
  UNION ALL SELECT 'semisyncEnabled', IF(@@GLOBAL.rpl_semi_sync_source_enabled, 'true', 'false')
  UNION ALL SELECT 'semisyncWaitPoint', @@GLOBAL.rpl_semi_sync_source_wait_point`;

function onOff(isOn: boolean): string {
  return isOn ? 'ON' : 'OFF';
}

function quote(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}
