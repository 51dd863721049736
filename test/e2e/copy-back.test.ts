import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { anyTls } from '../support/cluster-settings.ts';
import { until } from '../support/eventually.ts';
import { answerAtTerminal, mustSucceed, runCommand } from '../support/run-command.ts';
import { allNodesBack } from '../support/strike-leader.ts';

// The real `restore --copy-back`, on a cluster at +09:00 that stores names in lower case. The
// kinds of obstacle, and a kill at each step, are in test/integration/copy-back*.test.ts.

/** Between the ports of the cluster in backup.test.ts. */
const basePort = basePortOf('backup') + 40;
const directory = mkdtempSync(join(tmpdir(), 'binraft-copy-back-'));
const backup = join(directory, 'archive');
let cluster: BinraftCluster;
let admin: readonly string[];
let restore: readonly string[];

async function run(sql: string): Promise<unknown> {
  await using session = await createConnection({
    ...anyTls,
    host: '127.0.0.1',
    port: (await cluster.leader()).ports.readWrite,
    user: 'administrator',
    password: readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim(),
    multipleStatements: true,
    rowsAsArray: true,
    dateStrings: true,
  });
  return ((await session.query(`DO 0; ${sql}`))[0] as unknown[]).at(-1);
}

/** Starts the restore, and returns when it has signalled itself before this statement. */
async function restoreUntil(signal: string, statement: string) {
  const hook = new URL('../support/signal-at-statement.ts', import.meta.url);
  hook.searchParams.set(signal, statement);
  const main = new URL('../../cli/main.ts', import.meta.url).pathname;
  const child = spawn(process.execPath, ['--import', hook.href, main, ...restore, '--yes']);
  const closed = once(child, 'close');
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text));
  await until(() => output.includes(signal) || child.exitCode !== null, 'the swap has begun');
  expect(output).toContain(signal);
  return { child, ended: () => closed.then(([status]) => ({ status, output })) };
}

async function expectRestored(): Promise<void> {
  expect(await run("SELECT note, day FROM shop.invoice WHERE DATE(at) = '2027-01-31'")).toEqual([
    ['first', '2027-01-31'],
    ['second', '2027-01-31'],
  ]);
  expect(
    await run(`USE shop; BEGIN; INSERT INTO invoice (id) VALUES (9); INSERT INTO line VALUES (9, 9);
      DELETE FROM invoice WHERE id = 1; SELECT line.id, note FROM line JOIN invoice ON invoice.id = invoice`),
  ).toEqual([[9, 'by trigger']]);
  expect(await run("SHOW DATABASES LIKE 'restoring%'")).toEqual([]);
}

beforeAll(async () => {
  cluster = await BinraftCluster.start({
    basePort,
    isFirstStart: true,
    hasProductionOptions: true,
    settings: "mysql: { options: { lower_case_table_names: 1, default_time_zone: '+09:00' } }",
  });
  admin = ['--admin', String(cluster.node('n1').adminPort)];
  await run(`CREATE DATABASE Shop; USE Shop;
    CREATE TABLE Invoice (id INT PRIMARY KEY, note TEXT, at TIMESTAMP NULL,
      day DATE AS (DATE(at)) STORED, INDEX ((DATE(at) + 0)), INDEX ((HOUR(at))));
    CREATE TABLE Line (id INT PRIMARY KEY, invoice INT,
      FOREIGN KEY (invoice) REFERENCES Invoice (id) ON DELETE CASCADE);
    BEGIN;
    INSERT INTO Invoice (id, note, at) VALUES (1, 'first', '2027-01-31 03:00');
    INSERT INTO Line VALUES (1, 1);
    INSERT INTO Invoice (id, note, at) VALUES (2, 'second', '2027-01-31 23:00'), (3, '', NULL);
    COMMIT;
    DELETE FROM Invoice WHERE id = 3;
    CREATE TRIGGER Noted BEFORE INSERT ON Invoice FOR EACH ROW SET NEW.note = 'by trigger';
    CREATE VIEW Notes AS SELECT note FROM Invoice;
    ALTER TABLE Invoice DROP COLUMN day`);
  await mustSucceed(['backup', backup, ...admin]);
  restore = [
    ...[
      'restore',
      backup,
      '--before',
      'ALTER TABLE invoice DROP day',
      '--copy-back',
      'Shop.INVOICE',
    ],
    ...['--into', join(directory, 'then'), '--port', String(basePort + 50), ...admin],
  ];
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true, force: true });
});

test('backup log and check read names as the server does', async () => {
  const listed = await mustSucceed(['backup', 'log', backup, '--table', 'Shop.`Invoice`']);

  expect(listed).toContain('DELETE shop.invoice (1 row)');
  await mustSucceed(['check', 'Shop.Invoice', ...admin]);
});

test('without later writes, no consent is needed', async () => {
  expect(await mustSucceed(restore)).toContain('shop.invoice is restored in the cluster');

  await expectRestored();
});

test('a later write that only the cluster has is counted, and needs consent', async () => {
  await run('INSERT INTO shop.invoice (id) VALUES (4)');

  expect(await runCommand(restore)).toEqual({
    status: 1,
    output: expect.stringMatching(/would undo 1 later transaction on shop.invoice.*give --yes/s),
  });
  expect(await run('SELECT MAX(id) FROM shop.invoice')).toEqual([[4]]);
  expect(await answerAtTerminal(restore, 'Go on?', 'y')).toMatchObject({ status: 0 });
  expect(await run('SELECT MAX(id) FROM shop.invoice')).toEqual([[2]]);
});

test('after SIGKILL in the swap, writes are refused until the next run has finished it', async () => {
  await run("UPDATE shop.invoice SET note = 'wrong'");
  await (await restoreUntil('SIGKILL', 'DROP TRIGGER `shop`.`Noted`')).ended();
  await expect(run('INSERT INTO shop.invoice (id) VALUES (5)')).rejects.toThrow('run it again');

  expect(await mustSucceed(restore)).toContain(
    'interrupted copy-back of shop.invoice is now finished',
  );

  await expectRestored();
});

test('a swap whose primary dies is finished on the next one, and all nodes agree', async () => {
  await run("UPDATE shop.invoice SET note = 'wrong'");
  const { child, ended } = await restoreUntil('SIGSTOP', 'DROP TRIGGER `shop`.`Noted`');

  await cluster.whileDown((await cluster.leader()).node, async () => {
    child.kill('SIGCONT');
    expect(await ended()).toEqual({ status: 0, output: expect.stringContaining('is restored') });
  });

  await allNodesBack(cluster);
  await expectRestored();
  await cluster.caughtUp();
  await mustSucceed(['check', ...admin]);
});
