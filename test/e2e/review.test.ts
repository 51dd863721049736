import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { mustSucceed } from '../support/run-command.ts';
import {
  commitAndLosePrimary,
  ids,
  restoredRows,
  rowsOf,
  rowsOn,
  runSession,
  settle,
} from './replay-support.ts';

// What the leader's review means for a cluster: a completed statement survives the primary, and a
// rejected one costs a single failover. `test/integration/review.test.ts` has all the statements.

/** Between the ports of the cluster in replay-statements.test.ts. */
const basePort = basePortOf('replay-statements') + 20;
const rebuilds = /server-condemned|reseed-wanted/;
const addId = 'ALTER TABLE shop.people ADD id INT AUTO_INCREMENT PRIMARY KEY';
const keyless = [
  'CREATE DATABASE shop CHARSET utf8mb4',
  'CREATE TABLE shop.steps (n INT PRIMARY KEY)',
  'CREATE TABLE shop.people (name VARCHAR(9))',
  "INSERT INTO shop.people VALUES ('bob'), ('ann'), ('cy')",
  "DELETE FROM shop.people WHERE name = 'cy'",
  `CREATE PROCEDURE shop.migrate(step INT) BEGIN
    INSERT INTO shop.steps VALUES (step); PREPARE s FROM '${addId}'; EXECUTE s; END`,
];
const state = `SELECT (SELECT GROUP_CONCAT(n) FROM shop.steps), GROUP_CONCAT(column_name)
  FROM information_schema.columns WHERE table_name = 'people'`;

let nodes: LoneNodes;
beforeAll(async () => {
  nodes = await LoneNodes.prepared(basePort);
  for (const id of ids) nodes.start(id);
  await runSession(nodes, 'n1', keyless);
});
afterAll(() => nodes?.[Symbol.asyncDispose]());

function rejections(among: readonly string[] = ids): number {
  return among.flatMap((id) => nodes.outputOf(id).match(/statement-rejected/g) ?? []).length;
}

async function expectRolledBackOnce(running: readonly string[], client: string): Promise<void> {
  await expect(runSession(nodes, client, ['CALL shop.migrate(1)'])).rejects.toMatchObject({
    sqlState: '08007',
    message: expect.stringMatching(/^PROXY_NOT_REPLICATED_ROLLBACK.*shop\.people is refused/),
  });
  await settle(nodes, running);
  for (const id of running) {
    expect(await rowsOn(nodes, id, state)).toEqual([['1', 'name']]);
    await expect(runSession(nodes, id, ['CALL shop.migrate(2)'])).rejects.toMatchObject({
      sqlState: '42000',
      message: expect.stringMatching(/^PROXY_NOT_REPLICATED:.*by itself/),
    });
    expect(nodes.outputOf(id)).not.toMatch(rebuilds);
  }
  expect(rejections(running)).toBe(1);
}

test('a statement in a procedure is rolled back, and its command is then refused', async () => {
  const primary = await settle(nodes);
  await expectRolledBackOnce(ids, ids.find((id) => id !== primary) ?? '');
});

test('a scheduled event whose statement is rolled back is disabled', async () => {
  await runSession(nodes, await settle(nodes), [
    `CREATE EVENT shop.number ON SCHEDULE EVERY 1 SECOND STARTS NOW() + INTERVAL 1 SECOND DO ${addId}`,
  ]);
  await eventually(async () => {
    await using app = await nodes.connect('n1');
    const rows = await rowsOf(app, 'SELECT status FROM information_schema.events');
    return String(rows) === 'DISABLED' ? true : null;
  }, 'the event is disabled');
  await settle(nodes);

  expect(rejections()).toBe(2);
  for (const id of ids) expect(await rowsOn(nodes, id, state)).toEqual([['1', 'name']]);
});

test('the same statement passes when it is sent by itself', async () => {
  await runSession(nodes, 'n2', [addId, 'DROP EVENT shop.number']);
  await settle(nodes);

  for (const id of ids)
    expect(String(await rowsOn(nodes, id, 'SELECT * FROM shop.people'))).toBe('ann,1,bob,2');
  expect(rejections()).toBe(2);
});

const isMysql8 = (await testInstallation()).version.startsWith('8.');
const createEvent = "CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO DO 0";
const incomplete = [
  'USE shop',
  "SET time_zone = '+09:00'",
  'CREATE TABLE visits (id INT PRIMARY KEY, at TIMESTAMP NULL, KEY day ((DATE(at))))',
  'BEGIN',
  'INSERT INTO steps VALUES (7)',
  "INSERT INTO visits VALUES (1, '2027-01-02 05:00')",
  'COMMIT',
  // MySQL 8 cannot prepare this statement.
  ...(isMysql8 ? [createEvent] : [`PREPARE s FROM "${createEvent}"`, 'EXECUTE s']),
  'CREATE TABLE rates (rate FLOAT DEFAULT 1.2345678) SELECT 1 AS id',
  'CREATE TEMPORARY TABLE model (name VARCHAR(9)) CHARSET latin1',
  "PREPARE s FROM 'CREATE TABLE copied LIKE model'",
  'EXECUTE s',
];
const completed = `SELECT /*+ SET_VAR(time_zone = '+09:00') */
  (SELECT COUNT(*) FROM shop.visits FORCE INDEX (day) WHERE DATE(at) = '2027-01-02'),
  (SELECT time_zone FROM information_schema.events),
  (SELECT ROUND(DEFAULT(rate), 6) FROM shop.rates),
  (SELECT table_collation FROM information_schema.tables WHERE table_name = 'copied')`;

test('completed statements survive their primary, and a restore has them', async () => {
  const backup = join(nodes.directory, 'backup');
  await mustSucceed(['backup', backup, '--admin', nodes.adminAddress('n1')]);
  const primary = await settle(nodes);
  const left = await commitAndLosePrimary(nodes, primary, 'shop.steps', incomplete);
  await runSession(nodes, left[0] ?? '', ['DO 1']);
  nodes.start(primary);
  await settle(nodes);

  const expected = '1,+09:00,1.234568,latin1_swedish_ci';
  for (const id of ids) expect(String(await rowsOn(nodes, id, completed))).toBe(expected);
  // Its own binlog has the statements as MySQL wrote them.
  expect(nodes.outputOf(primary)).not.toMatch(rebuilds);
  await mustSucceed(['backup', backup, '--admin', nodes.adminAddress('n1')]);
  const restore = [backup, '--port', String(basePort + 50)];
  const { rows } = await restoredRows(restore, join(nodes.directory, 'restored'), completed);
  expect(String(rows)).toBe(expected);
});

test('a cluster with one server restarts it to roll the statement back', async () => {
  await Promise.all(ids.map((id) => nodes.stop(id, 'SIGKILL')));
  nodes.editMembers('n4', ['n4']);
  nodes.start('n4');
  await runSession(nodes, 'n4', keyless);
  const isReady = async () => (await nodes.status('n4')).problems?.length === 0 || null;
  await eventually(isReady, 'the node has set up its accounts');

  await expectRolledBackOnce(['n4'], 'n4');
});
