import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { connectApp } from '../support/app-connection.ts';
import { type AuditLine, summaryOf } from '../support/audit-lines.ts';
import { readAuditLog } from '../support/audit-log.ts';
import { BinraftCluster, type TestNode } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually, until } from '../support/eventually.ts';
import { kill } from '../support/processes.ts';
import { connectRoot } from '../support/root-connection.ts';

// The audit logs of three nodes together have each event once, whatever happens to its session.

let cluster: BinraftCluster;
let marks = 0;

beforeAll(async () => {
  const basePort = basePortOf('ddl-kill') + 20;
  cluster = await BinraftCluster.start({ basePort, isPatient: true, settings: 'audit: {}' });
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await app.query('CREATE DATABASE shop');
}, 240_000);
afterAll(() => cluster?.[Symbol.asyncDispose]());

async function roles(): Promise<{ leader: TestNode; follower: TestNode }> {
  await cluster.settled();
  const { node } = await cluster.leader();
  const follower = cluster.nodes.find(({ id }) => id !== node) as TestNode;
  return { leader: cluster.node(node), follower };
}

async function connect(port: number, user: string, password: string): Promise<Connection> {
  const connection = await createConnection({ host: '127.0.0.1', port, user, password });
  connection.on('error', () => undefined);
  onTestFinished(() => connection.destroy());
  return connection;
}

/** The records of all nodes that contain the text. A later change shows that a node has no more. */
async function recordsWith(text: string): Promise<readonly AuditLine[]> {
  await cluster.settled();
  const logs = await Promise.all(
    cluster.nodes.map(async ({ directory, readWritePort }) => {
      marks += 1;
      const mark = `DROP TABLE IF EXISTS shop.mark${marks}`;
      await using app = await connectApp(cluster, readWritePort);
      await app.query(mark);
      const hasMark = () => readAuditLog(directory).some(({ statement }) => statement === mark);
      await until(hasMark, 'the audit log has the latest change');
      return readAuditLog(directory);
    }),
  );
  return logs.flat().filter((line) => JSON.stringify(line).includes(text));
}

/** Makes a statement about the table wait at the primary. Resolves when it does. */
async function block(leader: TestNode, table: string, send: () => void): Promise<void> {
  const root = await connectRoot(leader);
  onTestFinished(() => root.destroy());
  await root.query('BEGIN');
  await root.query(`TABLE ${table}`);
  send();
  await eventually(async () => {
    const [rows] = await root.query<RowDataPacket[]>('SHOW PROCESSLIST');
    return rows.some(({ State }) => /metadata lock/.test(State)) || null;
  }, 'the statement waits');
}

test('a session through a follower has one login and one record a change, across switchovers', async () => {
  const { leader, follower } = await roles();
  await using app = await connectApp(cluster, follower.readWritePort);
  await app.query('CREATE TABLE shop.moved (id INT PRIMARY KEY)');
  expect((await cluster.transfer(follower.id)).outcome).toBe('handed-over');
  await app.query('ALTER TABLE shop.moved ADD a INT');
  expect((await cluster.transfer(leader.id)).outcome).toBe('handed-over');
  await app.query('DROP TABLE shop.moved');

  const [first] = await recordsWith('shop.moved');
  const records = await recordsWith(`"client":"${first?.client}"`);
  expect(records.map(summaryOf)).toEqual([
    'login ok',
    'change ok gtid: CREATE TABLE shop.moved (id INT PRIMARY KEY)',
    'change ok gtid: ALTER TABLE shop.moved ADD a INT',
    'change ok gtid: DROP TABLE shop.moved',
  ]);
  const senders = new Set(records.map(({ node, session }) => `${node} ${session}`));
  expect(senders).toEqual(new Set([`${follower.id} ${first?.session}`]));
  expect((await recordsWith('POST /transfer')).map(summaryOf)).toEqual([
    `request ok: POST /transfer: Switchover to ${follower.id}`,
    `request ok: POST /transfer: Switchover to ${leader.id}`,
  ]);
});

test('a text that the server has built is taken from the log, without its password', async () => {
  const { follower } = await roles();
  const password = readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim();
  const session = await connect(follower.readWritePort, 'administrator', password);
  await session.query(
    "SET sql_mode = 'ANSI', @q = CONCAT('CREATE USER built IDENTIFIED BY ', QUOTE('hunter2'))",
  );
  await session.query('PREPARE s FROM @q');
  await session.query('EXECUTE s');
  const records = await eventually(async () => {
    const found = await recordsWith('built');
    return found.length > 0 ? found : null;
  }, 'the lookup has ended');
  expect(records.map(summaryOf)).toEqual([
    "change ok gtid: CREATE USER 'built'@'%' IDENTIFIED WITH 'caching_sha2_password' AS ?",
  ]);
  expect(await recordsWith('hunter2')).toEqual([]);
});

test('a SET GLOBAL has one record, with its values and one GTID, wherever its client is', async () => {
  const password = readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim();
  const sql = 'SET GLOBAL slow_query_log = ON, long_query_time = 0.5';
  for (const { readWritePort } of Object.values(await roles()))
    await (await connect(readWritePort, 'administrator', password)).query(sql);
  const records = await eventually(async () => {
    const found = await recordsWith('long_query_time');
    return found.length >= 2 ? found : null;
  }, 'both nodes have read their logs');
  const record = { statement: sql, outcome: 'ok', gtid: expect.stringMatching(/^[\w-]+:\d+$/) };
  expect(records).toMatchObject([record, record]);
  expect(await recordsWith('binraft-settings')).toMatchObject([]);
});

test('a new password in the file of an account is recorded once, by the primary', async () => {
  const { leader } = await roles();
  const isChange = ({ statement = '' }: AuditLine) => statement.startsWith("ALTER USER 'app'");
  const before = (await recordsWith('"port":null')).filter(isChange).length;
  const file = join(cluster.directory, 'app.password');
  for (const [count, password] of ['New-password-2027', 'New-password-2028'].entries()) {
    writeFileSync(file, password);
    const hasRecord = () => readAuditLog(leader.directory).filter(isChange).length > before + count;
    await until(hasRecord, 'the node has changed the account');
  }
  const records = (await recordsWith('"port":null')).filter(isChange).slice(before);
  const record = { node: leader.id, audit: 'change', account: null, gtid: expect.any(String) };
  expect(records).toMatchObject([record, record]);
  expect(await recordsWith('New-password')).toEqual([]);
});

test('statements through the binlog port are recorded once, with the real client', async () => {
  const { follower } = await roles();
  const password = readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim();
  const administrator = await connect(follower.readWritePort, 'administrator', password);
  await administrator.query("CREATE USER cdc IDENTIFIED BY 'Stream-2027'");
  await administrator.query('GRANT REPLICATION SLAVE, SELECT, CREATE ON *.* TO cdc');
  const consumer = await connect(follower.binlogPort, 'cdc', 'Stream-2027');
  await consumer.query('CREATE TABLE shop.relayed (id INT PRIMARY KEY)');
  await consumer.end();
  const records = await eventually(async () => {
    const found = await recordsWith('"account":"cdc"');
    return found.some(({ audit }) => audit === 'logout') ? found : null;
  }, 'the session has ended');
  expect(records.map((line) => `${line.port} ${summaryOf(line)}`).toSorted()).toEqual([
    'binlog change ok gtid: CREATE TABLE shop.relayed (id INT PRIMARY KEY)',
    'binlog login ok',
    'binlog logout ok',
  ]);
  expect(new Set(records.map(({ accountHost, client }) => `${accountHost} ${client}`))).toEqual(
    new Set([`% ${records[0]?.client}`]),
  );
});

test('a change that dies with its primary has the outcome that its client gets', async () => {
  const { leader, follower } = await roles();
  await using app = await connectApp(cluster, follower.readWritePort);
  await app.query('CREATE TABLE shop.kept (id INT PRIMARY KEY)');
  const { promise: error, resolve } = Promise.withResolvers<Error>();
  await block(leader, 'shop.kept', () => void app.query('DROP TABLE shop.kept').catch(resolve));
  kill((await cluster.leader()).mysql.pid, 'SIGKILL');
  expect((await error).message).toMatch(/^PROXY_NOT_EXECUTED/);
  expect((await recordsWith('DROP TABLE shop.kept')).map(summaryOf)).toEqual([
    'change failed PROXY_NOT_EXECUTED: DROP TABLE shop.kept',
  ]);
});

test("a change that dies with its client's node is recorded as unknown when that node is back", async () => {
  const { leader, follower } = await roles();
  await using app = await connectApp(cluster, follower.readWritePort);
  await app.query('CREATE TABLE shop.doubt (id INT PRIMARY KEY)');
  const drop = 'DROP TABLE shop.doubt';
  await block(leader, 'shop.doubt', () => void app.query(drop).catch(() => null));
  const running = join(follower.directory, 'audit-running.jsonl');
  await until(() => readFileSync(running, 'utf8').includes(drop), 'the state file has it');
  await cluster.whileDown(follower.id, () => Promise.resolve());
  expect((await recordsWith(drop)).map(summaryOf)).toEqual([`change unknown: ${drop}`]);
  expect(await recordsWith('"audit":"lost"')).toMatchObject([{ node: follower.id, count: null }]);
});

test("no acknowledged change of a procedure goes unrecorded when its client's node dies", async () => {
  const { follower } = await roles();
  await using app = await connectApp(cluster, follower.readWritePort);
  await app.query(`CREATE PROCEDURE shop.make(n INT) BEGIN
    SET @q = CONCAT('CREATE VIEW shop.made', n, ' AS SELECT 1'); PREPARE s FROM @q; EXECUTE s; END`);
  let made = 0;
  const making = (async () => {
    for (; ; made += 1) await app.query(`CALL shop.make(${made})`);
  })().catch(() => null);
  await until(() => made >= 20, 'the procedure has made some views');
  await cluster.whileDown(follower.id, async () => void (await making));
  const records = await recordsWith('`made');
  const numbers = records.map(({ statement = '' }) => Number(/made(\d+)/.exec(statement)?.[1]));
  expect(numbers).toEqual(expect.arrayContaining([...Array(made).keys()]));
  const ordinary = numbers.filter((_, at) => records[at]?.['recovered'] !== true);
  expect(ordinary).toEqual([...new Set(ordinary)]);
  expect(records.length).toBeGreaterThan(ordinary.length);
});

test.each(['SIGTERM', 'SIGKILL'] as const)(
  "the primary's node records what a procedure changes while its client's node gets %s",
  async (signal) => {
    const { leader, follower } = await roles();
    const root = await connectRoot(leader);
    onTestFinished(() => root.destroy());
    await using app = await connectApp(cluster, follower.readWritePort);
    await app.query(`CREATE PROCEDURE shop.${signal}() BEGIN CREATE VIEW early_${signal} AS SELECT 1;
      DO GET_LOCK('${signal}', 600); CREATE VIEW late_${signal} AS SELECT 1; END`);
    await root.query(`DO GET_LOCK('${signal}', 0)`);
    const call = app.execute(`CALL shop.${signal}()`).catch(() => null);
    const running = join(follower.directory, 'audit-running.jsonl');
    await until(() => readFileSync(running, 'utf8').includes(`\`early_${signal}`), 'the call runs');
    kill((await cluster.nodeStatus(follower.id)).pid, signal);
    await call;
    await root.query(`DO RELEASE_LOCK('${signal}')`);
    // The primary's node kills the statement of a node that has died.
    const view = `\`${signal === 'SIGTERM' ? 'late' : 'early'}_${signal}`;
    const isView = ({ statement = '' }: AuditLine): boolean => statement.includes(view);
    await until(() => readAuditLog(leader.directory).some(isView), 'the view has a record');
    expect((await recordsWith(`CALL shop.${signal}`)).map(summaryOf)).toEqual([
      expect.stringMatching(/^change unknown .*unread.*: CALL/),
    ]);
  },
);

test('each node records a new password that it checks itself', async () => {
  writeFileSync(join(cluster.directory, 'binlog.password'), 'Rotated-2027\n');
  const records = await eventually(async () => {
    const found = await recordsWith('passwordFile');
    return found.length >= cluster.nodes.length ? found : null;
  }, 'all nodes have read the file');
  expect(records.map((line) => `${line.node} ${summaryOf(line)}`)).toEqual(
    cluster.nodes.map(({ id }) => `${id} change ok: accounts.binlog.passwordFile: new content`),
  );
});
