import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { summaryOf } from '../support/audit-lines.ts';
import { until } from '../support/eventually.ts';
import { AuditedServer, bothWays } from './audited-server.ts';

// Changes whose text the node takes from the Raft log: none is missing, and none shows a value.

let server: AuditedServer;

beforeAll(async () => {
  server = await AuditedServer.start();
}, 240_000);
afterAll(() => server?.[Symbol.asyncDispose]());

const derived = "SELECT SHA2('Key123', 256), 'Key123', 7654321";
const changes = [
  `CREATE TEMPORARY TABLE a ${derived}; CREATE TABLE made LIKE a`,
  `CREATE TEMPORARY TABLE a ${derived}; CREATE TABLE IF NOT EXISTS app.made LIKE a`,
  `CREATE TEMPORARY TABLE a ${derived}; SET sql_quote_show_create = 0; CREATE TABLE made LIKE a`,
  `CREATE TEMPORARY TABLE a ${derived}; SET sql_mode = 'ANSI_QUOTES'; CREATE TABLE made LIKE a`,
  `CREATE TEMPORARY TABLE a ${derived}; SET NAMES gbk; CREATE TABLE made表 LIKE a; SET NAMES utf8mb4`,
  `CREATE TABLE made ${derived}`,
  `CREATE TABLE a ${derived}; CREATE TABLE made LIKE a`,
  `CREATE TABLE made ${derived}; INSERT INTO made TABLE made; ALTER TABLE made ADD id SERIAL`,
  `CREATE VIEW made AS ${derived}; CREATE OR REPLACE VIEW made AS ${derived}, 1`,
  `CREATE VIEW a AS ${derived}; CREATE TABLE made TABLE a`,
  `CREATE TABLE made (a CHAR(9) DEFAULT 'Key123' COMMENT 'Key123', b ENUM('Key123') KEY,
    c INT DEFAULT (7654321.e0DIV 2), CHECK (a <> 'Key123'))`,
  "CREATE USER bob, made REQUIRE SUBJECT 'a''Key123'; DROP USER made",
  "CREATE TABLE made (a INT KEY); SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'Key123'",
];

describe.each(bothWays)('%s', (_title, node) => {
  test.each(changes)('no value is recorded of %s', async (sql) => {
    for (const way of ['procedure', 'command']) {
      await server.reset();
      const connection = await server.connect(node, { user: 'watched' });
      const text = way === 'command' ? sql : `CREATE PROCEDURE p() BEGIN ${sql}; END; CALL p()`;
      const error = await connection.query(text).then(
        () => '',
        (thrown: Error) => thrown.message,
      );
      expect(error).toMatch(/^$|^Key123$/);
      const records = await server.recorded();
      expect(
        records
          .filter(({ gtid }) => gtid)
          .map(summaryOf)
          .join(),
      ).toContain('made');
      expect(server.text).not.toMatch(/Key123|7654321/);
      await connection.end();
    }
  });
});

test('a procedure that outlasts the node of its client has records of its call and its changes', async () => {
  await server.reset();
  await server.root.query(`DO GET_LOCK('q', 0);
    CREATE PROCEDURE app.q() BEGIN DO GET_LOCK('q', 600); DROP TABLE Orders; END`);
  const connection = await server.connect('n2');
  const call = connection.query('CALL q()').catch(() => null);
  await until(() => server.running.includes('CALL q()'), 'the call runs');
  await server.stopFollower();
  await call;
  await server.root.query("DO RELEASE_LOCK('q')");
  await until(() => server.text.includes('DROP TABLE `Orders`'), 'the change has a record');
  const { threadId: connectionId } = connection;
  const records = (await server.recorded()).filter(({ audit }) => audit === 'change').slice(1);
  expect(records).toMatchObject([
    { node: 'n2', account: 'app', connectionId, statement: 'CALL q()', outcome: 'unknown' },
    { node: 'n1', connectionId, gtid: server.loggedGtids[1], outcome: 'ok', recovered: true },
  ]);
});
