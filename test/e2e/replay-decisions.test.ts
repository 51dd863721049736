import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { writeHidden } from '../support/hidden-write.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { mustSucceed, runCommand } from '../support/run-command.ts';
import {
  commitAndLosePrimary,
  ids,
  recoverArguments,
  restoredRows,
  rowsOn,
  runSession,
  settle,
  stuckAt,
} from './replay-support.ts';

// Transactions that no applier can ever apply, because they build on a change that root has hidden
// from the log. The tests share one cluster, in this order.

const basePort = basePortOf('replay-decisions');
const port = ['--port', String(basePort + 50)];
const accounts = 'SELECT id, owner FROM shop.account ORDER BY id';
const replacement = "INSERT INTO shop.account VALUES (7, 'Zoë; decided')";
const decided = [
  [1, 'Ann'],
  [7, 'Zoë; decided'],
  [8, 'later'],
];

let nodes: LoneNodes;
let lost: string;
let left: readonly string[];
let gtid: string;

const inDirectory = (name: string) => join(nodes.directory, name);
const at = (id = left[0] ?? '') => ['--admin', nodes.adminAddress(id)];
const hide = async (id: string, sql: string) =>
  writeHidden({ directory: nodes.directoryOf(id) }, await nodes.status(id), [sql]);

beforeAll(async () => {
  nodes = await LoneNodes.prepared(basePort);
  for (const id of ids) nodes.start(id);
  await runSession(nodes, await settle(nodes), [
    'CREATE DATABASE shop',
    'CREATE TABLE shop.account (id INT PRIMARY KEY, owner TEXT)',
    "INSERT INTO shop.account VALUES (1, 'Ann')",
  ]);
  await mustSucceed(['backup', inDirectory('backup'), ...at('n1')]);
});
afterAll(() => nodes?.[Symbol.asyncDispose]());

test('a transaction at which no node has stopped cannot be skipped', async () => {
  const [uuid] = (await nodes.status(await settle(nodes))).mysql.gtidExecuted.split(':');

  expect(await mustSucceed(['replay', ...at('n1')])).toContain('No node that answers has stopped');
  expect(await runCommand(['replay', '--skip', `${uuid}:1`, ...at('n1')])).toEqual({
    status: 1,
    output: expect.stringContaining('REPLAY_FAILED: no node has stopped at'),
  });
});

test('a statement is skipped while the primary serves', async () => {
  const primary = await settle(nodes);
  left = ids.filter((id) => id !== primary);
  await hide(primary, 'CREATE DEFINER = app PROCEDURE shop.hidden() DO 1');
  await runSession(nodes, primary, ['DROP PROCEDURE shop.hidden']);

  const output = await mustSucceed(['replay', '--skip', await stuckAt(nodes, left), ...at()]);

  expect(output).toContain('DROP PROCEDURE shop.hidden;');
  expect(output).toContain(`Replication has resumed on ${left.join(', ')}`);
  expect(await settle(nodes)).toBe(primary);
  expect(await mustSucceed(['history', ...at()])).toContain('Skipping of the transaction');
});

test('without a primary, status names the command, and the command shows the rows', async () => {
  lost = await settle(nodes);
  await hide(lost, "INSERT INTO shop.account VALUES (7, 'hidden')");
  left = await commitAndLosePrimary(nodes, lost, 'shop.account', [
    "UPDATE shop.account SET owner = 'O''Neil' WHERE id = 7",
    "INSERT INTO shop.account VALUES (8, 'later')",
  ]);
  gtid = await stuckAt(nodes, left);

  expect((await runCommand(['status', ...at()])).output).toMatch(/binraft\s+replay/);
  for (const id of left) {
    expect(await mustSucceed(['replay', ...at(id)])).toContain(
      "UPDATE `shop`.`account` SET `id` = 7, `owner` = 'O''Neil' WHERE `id` <=> 7",
    );
  }
  expect(await nodes.primaries()).toEqual([]);
});

test('a restore follows the earlier decision, stops at this transaction, and goes on with --skip', async () => {
  await mustSucceed(['backup', inDirectory('backup'), ...at()]);
  const [restore, into] = [[inDirectory('backup'), ...port], inDirectory('skipped')];

  const stopped = await runCommand(['restore', ...restore, '--into', into, '--exit']);

  expect(stopped.status).toBe(1);
  expect(stopped.output).toMatch(/is skipped, as an operator has decided.*UPDATE `shop`/s);
  expect(stopped.output).toContain(`--skip ${gtid}`);
  const { rows } = await restoredRows([...restore, '--skip', gtid], into, accounts);
  expect(rows).toEqual(decided.filter(([id]) => id !== 7));
});

test('a recovery stops at it too, and goes on with --replace', async () => {
  for (const id of left) await nodes.stop(id, 'SIGKILL');
  const copy = inDirectory('copy');
  const filter = (path: string) => !path.includes('.sock');
  cpSync(nodes.directoryOf(left[0] ?? ''), copy, { recursive: true, filter });
  const recover = await recoverArguments(copy, inDirectory('recovered'), basePort + 50);

  const stopped = await runCommand(recover);
  const replaced = await runCommand([...recover, '--replace', gtid, '--with', replacement]);

  for (const id of left) nodes.start(id);
  expect(stopped).toEqual({ status: 1, output: expect.stringContaining(`--replace ${gtid}`) });
  expect(replaced).toEqual({ status: 0, output: expect.stringContaining(`${gtid} is replaced`) });
});

test('a replacement that fails is reported, and the next one gives the cluster a primary', async () => {
  await stuckAt(nodes, left);
  const replace = ['replay', ...at(), '--replace', gtid, '--with'];

  expect(await runCommand([...replace, 'DELETE FROM shop.missing'])).toEqual({
    status: 1,
    output: expect.stringContaining('refuses the replacement too: error 1146'),
  });
  await mustSucceed([...replace, replacement]);

  await settle(nodes, left);
  for (const id of left) expect(await rowsOn(nodes, id, accounts)).toEqual(decided);
});

test('a restore to a point before the decision follows it', async () => {
  await mustSucceed(['backup', inDirectory('backup'), ...at()]);
  const restore = [inDirectory('backup'), ...port, '--to-gtid', gtid];

  const { rows } = await restoredRows(restore, inDirectory('earlier'), accounts);

  expect(rows).toEqual(decided.slice(0, 2));
});

test('the former primary returns with the original transaction, and follows the decision', async () => {
  nodes.start(lost);

  await eventually(
    async () => String(await rowsOn(nodes, lost, accounts)) === String(decided) || null,
    'the former primary has the replacement',
  );

  await settle(nodes);
  for (const id of ids) expect(await rowsOn(nodes, id, accounts)).toEqual(decided);
  expect(await mustSucceed(['check', ...at()])).toContain('EQUAL');
});
