import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { runCommand } from '../support/run-command.ts';

// Tests each use of addresses by nodes, clients and operators, on an IPv6-only cluster.

let nodes: LoneNodes;
const three = ['n1', 'n2', 'n3'];
const moved = new Map<string, string>();

beforeAll(async () => {
  nodes = new LoneNodes(basePortOf('ipv6'), (id) => moved.get(id) ?? '::1');
  for (const id of three) nodes.start(id);
  await using app = await nodes.connect('n1');
  await app.query('CREATE DATABASE v6');
  await app.query('CREATE TABLE v6.t (id INT PRIMARY KEY)');
});

afterAll(() => nodes?.[Symbol.asyncDispose]());

function primary(): Promise<string> {
  return eventually(async () => (await nodes.primaries())[0] ?? null, 'somebody leads');
}

test('sessions of every node reach the primary', async () => {
  for (const [at, id] of three.entries()) {
    await using app = await nodes.connect(id);
    await app.query('INSERT INTO v6.t VALUES (?)', [at]);
    const [[row]] = await app.query<RowDataPacket[]>('SELECT COUNT(*) AS n FROM v6.t');
    expect(row?.['n']).toBe(at + 1);
  }
});

test('status sees every node, and a follower passes a transfer on', async () => {
  const leader = await primary();
  const [follower = ''] = three.filter((id) => id !== leader);
  const admin = ['--admin', nodes.adminAddress(follower)];

  const status = await eventually(async () => {
    const shown = await runCommand(['status', ...admin]);
    return shown.output.includes('no answer') ? null : shown;
  }, 'all nodes answer');
  expect(status).toMatchObject({ status: 0 });
  expect(status.output).not.toContain('Invalid URL');

  await eventually(
    async () => (await nodes.status(follower)).mysql.role === 'replica' || null,
    `${follower} is a replica`,
  );
  const transfer = await runCommand(['transfer', follower, ...admin]);
  expect(transfer).toMatchObject({
    status: 0,
    output: expect.stringContaining(`${leader} handed over to ${follower}`),
  });
});

test('mysqlbinlog reads the binlog port', async () => {
  const [program = '', ...args] = (await testInstallation()).mysqlbinlogCommand ?? [];
  const password = readFileSync(join(nodes.directory, 'binlog.password'), 'utf8').trim();
  const { stdout } = await promisify(execFile)(program, [
    ...[...args, '--no-defaults', '--read-from-remote-server', '--host=::1'],
    ...[`--port=${nodes.ports('n2').binlog}`, '--user=binlog', `--password=${password}`],
    'binlog.000001',
  ]);
  expect(stdout).toContain('CREATE TABLE v6.t');
});

test('a cluster whose nodes all have new addresses, one by a name, goes on with its data', async () => {
  await Promise.all(three.map((id) => nodes.stop(id)));
  moved.set('n1', '127.0.0.2').set('n2', '127.0.0.3').set('n3', 'localhost');
  for (const id of three) nodes.editMembers(id, three);
  for (const id of three) nodes.start(id);

  for (const id of three) {
    await using app = await nodes.connect(id);
    await app.query('INSERT INTO v6.t SELECT MAX(id) + 1 FROM v6.t');
  }
  await using last = await nodes.connect('n1');
  expect((await last.query('SELECT COUNT(*) AS n FROM v6.t'))[0]).toEqual([{ n: 6 }]);
});
