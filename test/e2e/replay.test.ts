import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { mustSucceed } from '../support/run-command.ts';
import { canMountVolumes } from '../support/volume.ts';
import {
  commitAndLosePrimary,
  ids,
  recoverArguments,
  restoredRows,
  rowsOf,
  rowsOn,
  runSession,
  settle,
} from './replay-support.ts';

// Transactions that a stock replica refuses or applies wrongly, when the primary is lost before any
// replica has applied them. `test/integration/replay-rows.test.ts` has many more kinds.

const basePort = basePortOf('replay');
const schema = [
  'CREATE DATABASE shop',
  'USE shop',
  'CREATE TABLE p (id INT PRIMARY KEY, name TEXT)',
  'CREATE TABLE c (id INT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE)',
  'CREATE TABLE later (id INT PRIMARY KEY)',
  'CREATE TABLE ranking (pos INT UNIQUE)',
  'CREATE TABLE sale (id INT PRIMARY KEY, at TIMESTAMP NULL, day DATE AS (DATE(at)) STORED)',
  "INSERT INTO p VALUES (1, 'Ann'), (2, 'Bob')",
  'INSERT INTO c VALUES (11, 1), (12, 1), (21, 2), (22, 2)',
  'INSERT INTO ranking VALUES (1), (2), (3)',
];
const session = [
  'USE shop',
  'DELETE p, c FROM p LEFT JOIN c ON c.p = p.id WHERE p.id = 1',
  "REPLACE INTO p VALUES (2, 'Bea')",
  'UPDATE ranking SET pos = pos + 1 ORDER BY pos DESC',
  "SET time_zone = '+09:00'",
  'BEGIN',
  'INSERT INTO later VALUES (1)',
  "INSERT INTO sale (id, at) VALUES (1, '2026-01-02 01:00')",
  'COMMIT',
  ...[2, 3, 4, 5].map((id) => `INSERT INTO later VALUES (${id})`),
];
const summary = `SELECT (SELECT GROUP_CONCAT(name) FROM shop.p), (SELECT COUNT(*) FROM shop.c),
  (SELECT GROUP_CONCAT(pos ORDER BY pos) FROM shop.ranking), (SELECT CONCAT(day) FROM shop.sale),
  (SELECT COUNT(*) FROM shop.later)`;

/** Before 9.6, the REPLACE deletes the children on the primary too. */
async function expectedOn(nodes: LoneNodes, id: string) {
  const keepsChildren = Number.parseInt((await nodes.status(id)).mysql.version, 10) >= 9;
  return [['Bea', keepsChildren ? 2 : 0, '2,3,4', '2026-01-02', 5]];
}

function expectNoRebuild(nodes: LoneNodes) {
  const rebuilt = ids.filter((id) =>
    existsSync(join(nodes.directoryOf(id), 'mysql', 'data.previous')),
  );
  expect(rebuilt).toEqual([]);
}

test('a failover, a restore and a recovery all have the rows of the lost primary', async () => {
  await using nodes = await LoneNodes.prepared(basePort);
  for (const id of ids) nodes.start(id);
  await runSession(nodes, await settle(nodes), schema);
  const backup = join(nodes.directory, 'backup');
  await mustSucceed(['backup', backup, '--admin', nodes.adminAddress('n1')]);

  const left = await commitAndLosePrimary(nodes, await settle(nodes), 'shop.c', session);

  const primary = await settle(nodes, left);
  const expected = await expectedOn(nodes, primary);
  for (const id of left) {
    expect(await rowsOn(nodes, id, summary)).toEqual(expected);
    expect(nodes.outputOf(id)).not.toMatch(/applier-retries|applier-stands-still/);
  }
  expectNoRebuild(nodes);

  await mustSucceed(['backup', backup, '--admin', nodes.adminAddress(primary)]);
  for (const id of left) await nodes.stop(id, 'SIGKILL');
  const restore = [backup, '--port', String(basePort + 50)];
  const { rows } = await restoredRows(restore, join(nodes.directory, 'restored'), summary);
  expect(rows).toEqual(expected);

  const directory = join(nodes.directory, 'recovered');
  await mustSucceed(await recoverArguments(nodes.directoryOf(primary), directory, basePort + 50));
  const options = { basePort: basePort + 10, directory, isFirstStart: true, isPatient: true };
  await using recovered = await BinraftCluster.start(options);
  await using root = await connectRoot(recovered.node((await recovered.leader()).node));
  expect(await rowsOf(root, summary)).toEqual(expected);
});

test('a refused transaction is retried in a careful form, without a primary', async () => {
  await using nodes = await LoneNodes.prepared(basePort);
  for (const id of ids) nodes.start(id);
  const numbers = Array.from({ length: 200 }, (_, at) => at + 100);
  await runSession(nodes, await settle(nodes), [
    'CREATE DATABASE shop',
    'CREATE TABLE shop.seat (code VARCHAR(8) UNIQUE)',
    `INSERT INTO shop.seat VALUES ${numbers.map((number) => `('a${number}')`)}`,
  ]);
  const lost = await settle(nodes);

  // Only the collation knows that each row takes the value which the row before has freed.
  const left = await commitAndLosePrimary(nodes, lost, 'shop.seat', [
    "UPDATE shop.seat SET code = CONCAT('A', SUBSTR(code, 2) + 1) ORDER BY code DESC",
  ]);

  await settle(nodes, left);
  for (const id of left) expect(nodes.outputOf(id)).toContain('"event":"applier-retries"');
  const isUncompared = async () => {
    const statuses = await Promise.all(left.map((id) => nodes.status(id)));
    return statuses.some(({ verification }) => verification?.guessed?.length);
  };
  expect(await isUncompared()).toBe(true);
  nodes.start(lost);
  await settle(nodes);
  await eventually(async () => !(await isUncompared()) || null, 'the table is compared');
  const sql = 'SELECT MIN(code), MAX(code), COUNT(*) FROM shop.seat';
  for (const id of ids) expect(await rowsOn(nodes, id, sql)).toEqual([['A101', 'A300', 200]]);
  expectNoRebuild(nodes);
});

test('a primary that loses power replays its own row that has no parent', async ({ skip }) => {
  skip(!canMountVolumes(), 'power cuts need root and loop devices');
  const program = fileURLToPath(new URL('../load/power-cuts/own-replay.ts', import.meta.url));
  const command = ['--pdeathsig', 'KILL', process.execPath, program, String(basePort)];

  const { stdout } = await promisify(execFile)('setpriv', command);

  const { replayed, counts, written, rebuilds } = JSON.parse(stdout);
  expect(replayed).toBeGreaterThanOrEqual(2);
  expect({ counts, rebuilds }).toEqual({ counts: [written, written, written], rebuilds: 0 });
});
