import { deepStrictEqual, rejects, strictEqual } from 'node:assert';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import type { RowDataPacket } from 'mysql2/promise';
import { RunningProgram } from '../../node/changes/running-program.ts';
import { connectApp } from '../../support/app-connection.ts';
import { BinraftCluster } from '../../support/binraft-cluster.ts';
import { flinkColumns } from './columns.ts';
import {
  type FlinkChange,
  flinkVersion,
  installFlink,
  readWithFlink,
  type TextRow,
} from './flink.ts';

// Apache Flink reads what `binraft changes --format debezium` prints for a table with every column
// type: an initial copy, inserts, updates and deletes. Each value must be the one that MySQL held.
//
//   node test/load/flink/run.ts

const { values: options } = parseArgs({
  options: { 'base-port': { type: 'string', default: '16000' } },
});
const basePort = Number(options['base-port']);
const print = (text: string): unknown => process.stdout.write(`${text}\n`);

installFlink();
await using cluster = await BinraftCluster.start({ basePort, nodeCount: 1, isPatient: true });
const { ports } = await cluster.leader();
await using app = await connectApp(cluster, ports.readWrite);
const [[server]] = await app.query<RowDataPacket[]>('SELECT VERSION() AS version');
const hasVectors = Number.parseInt(server?.['version'], 10) >= 9;
const columns = flinkColumns
  .filter(({ mysqlType }) => hasVectors || !mysqlType.startsWith('VECTOR'))
  .map((column, at) => ({ ...column, name: `c${at}` }));
/** The columns of Flink's table. */
const compared = [
  { label: 'id', flink: 'id INT', mysql: 'id' },
  ...columns.flatMap(({ name, mysqlType, flinkType, expected, computed }) => {
    const named = (sql: string): string => sql.replaceAll('?', name);
    const plain = { label: mysqlType, flink: `${name} ${flinkType}`, mysql: named(expected) };
    if (computed === undefined) return [plain];
    const flink = `${name}_computed AS ${named(computed.flink)}`;
    return [plain, { label: `computed ${mysqlType}`, flink, mysql: named(computed.expected) }];
  }),
];
/** Enough rows for each value of each column, and for NULL. */
const rowCount = 1 + Math.max(...columns.map(({ values }) => values.length));
const ids = Array.from({ length: rowCount }, (_, id) => id);
const changelog: FlinkChange[] = [];

const definitions = columns.map(({ name, mysqlType }) => `${name} ${mysqlType}`);
await app.query(`SET sql_mode = '', time_zone = '+00:00'; CREATE DATABASE shop; USE shop;
  CREATE TABLE kinds (id INT PRIMARY KEY, ${definitions})`);
for (const id of ids) await insert(id);
const formats = {
  plain: ['--format', 'debezium'],
  schema: ['--format', 'debezium', '--with-schema'],
  default: [],
};
await printChanges();
await app.query("ALTER TABLE kinds COMMENT 'DDL among the rows'");
for (const id of ids) {
  await insert(100 + id);
  await expectChange('-U', id);
  await app.query(`UPDATE kinds SET ${assignments(id + 1)} WHERE id = ${id}`);
  await expectChange('+U', id);
  await expectChange('-D', id);
  await app.query(`UPDATE kinds SET id = ${200 + id} WHERE id = ${id}`);
  await expectChange('+I', 200 + id);
  await expectChange('-D', 100 + id);
  await app.query(`DELETE FROM kinds WHERE id = ${100 + id}`);
}
await printChanges();

for (const format of ['plain', 'schema']) {
  const read = await readFormat(format);
  strictEqual(read.length, changelog.length);
  const expected = changelog.map(labelled);
  for (const [at, change] of read.entries()) deepStrictEqual(labelled(change), expected[at]);
  print(
    `${format}: Flink ${flinkVersion} read ${read.length} changes of ${columns.length} column types as MySQL ${server?.['version']} held them`,
  );
}
await rejects(readFormat('default'), /Corrupt Debezium JSON message/);
print('default: Flink refuses this format, so it does not ignore errors');

function assignments(row: number): string {
  return columns.map(({ name, values }) => `${name} = ${values[row % rowCount] ?? 'NULL'}`).join();
}

async function insert(id: number): Promise<void> {
  await app.query(`INSERT INTO kinds SET id = ${id}, ${assignments(id)}`);
  await expectChange('+I', id);
}

async function expectChange(kind: string, id: number): Promise<void> {
  const list = compared.map(({ mysql }) => `CAST(${mysql} AS CHAR)`);
  const sql = `SELECT ${list} FROM kinds WHERE id = ${id}`;
  const [[row]] = await app.query<RowDataPacket[]>({ sql, rowsAsArray: true });
  changelog.push([kind, row as TextRow]);
}

/** The first call prints the initial copy, and the next one appends the later changes. */
async function printChanges(): Promise<void> {
  for (const [format, args] of Object.entries(formats)) {
    const file = join(cluster.directory, format);
    const range = ['--copy', '--cursor-file', `${file}.cursor`, '--exec', 'cat', '--exit'];
    using command = RunningProgram.changes([
      'shop.kinds',
      '--admin',
      `${ports.admin}`,
      ...range,
      ...args,
    ]);
    strictEqual(await command.ended, 0, command.errors);
    writeFileSync(file, `${command.lines.join('\n')}\n`, { flag: 'a' });
  }
}

function readFormat(format: string): Promise<readonly FlinkChange[]> {
  const table = { columns: compared.map(({ flink }) => flink), hasSchema: format === 'schema' };
  return readWithFlink(join(cluster.directory, format), table);
}

/** Java and MySQL spell the same floating-point number differently. */
function labelled([kind, row]: FlinkChange): object {
  const values = compared.map(({ label }, at) => {
    const isFloat = row[at] !== null && ['FLOAT', 'DOUBLE'].includes(label);
    return [label, isFloat ? Number(row[at]) : row[at]];
  });
  return { kind, ...Object.fromEntries(values) };
}
