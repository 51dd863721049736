import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { messageOf } from '../../base/errors.ts';
import { basicAuthorization } from '../../cli/client/administrator.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { mustSucceed } from '../support/run-command.ts';
import { waitFor } from '../support/wait-for.ts';
import { accountAt, grpcAnswerAt, startDump } from './consumer-support.ts';

// Access that was taken away stays away. Each node has its own password files, as on three hosts.

const ids = ['n1', 'n2', 'n3'];
const refused = /denied|is wrong/i;
const formerPrimaries = new Set<string>();
let nodes: LoneNodes;

beforeAll(async () => {
  nodes = await LoneNodes.prepared(basePortOf('errant') + 30);
  for (const id of ids) {
    const path = join(nodes.directoryOf(id), 'node.yaml');
    const config = parse(readFileSync(path, 'utf8'));
    config.listen.grpcPort = nodes.ports(id).grpc;
    for (const user of ['app', 'administrator', 'binlog']) {
      config.accounts[user] = { user, passwordFile: `${user}.password` };
      writePassword(id, user, 'first');
    }
    writeFileSync(path, stringify(config));
    nodes.start(id);
  }
  for (const id of ids) await waitFor(async () => expect(await logStatus(id, 'first')).toBe(200));
});

afterAll(() => nodes?.[Symbol.asyncDispose]());

test('a password that SQL has replaced opens no port, also at a node that was down', async () => {
  const { primary, replicas } = await roles();
  const [running = '', down = ''] = replicas;
  const login = { user: 'administrator', password: 'first' };
  const log = await askAdmin(running, '/log?first=1&follow', 'first');
  const dump = await startDump(nodes.ports(running).binlog, login);
  await nodes.stop(down, 'SIGKILL');

  await run("ALTER USER administrator IDENTIFIED BY 'by SQL'");

  // Each of these logins makes its node ask the primary, so they go to different nodes.
  const [atBinlog, atGrpc] = await Promise.all([
    accountAt(nodes.ports(running).binlog, login).catch(messageOf),
    grpcAnswerAt(nodes.ports(primary).grpc, login),
  ]);
  for (const answer of [atBinlog, atGrpc]) expect(answer).toMatch(refused);
  for (const id of [primary, running]) expect(await logStatus(id, 'first')).toBe(401);
  await expect(log.arrayBuffer()).rejects.toThrow('terminated');
  expect(await dump.ended).toContain('new password');
  nodes.start(down);
  expect([401, 503]).toContain(await eventually(() => logStatus(down, 'first'), 'it is back'));
  for (const id of ids) {
    const { binlog, grpc } = nodes.ports(id);
    const renewed = { ...login, password: 'by SQL' };
    await waitFor(async () => expect(await grpcAnswerAt(grpc, renewed)).toBe('OK'));
    expect(await accountAt(binlog, renewed)).toBe('administrator@%');
    expect([await logStatus(id, 'first'), await logStatus(id, 'by SQL')]).toEqual([401, 200]);
    await expect(accountAt(binlog, login)).rejects.toThrow(refused);
    expect(await grpcAnswerAt(grpc, login)).toMatch(refused);
  }
});

test('a node with old files brings back no password when it becomes the primary', async () => {
  const { primary, replicas } = await roles();
  const [current = '', old = ''] = replicas;
  const users = ['app', 'administrator', 'binlog'];
  for (const id of [primary, current]) for (const user of users) writePassword(id, user, 'second');
  const dumps = (password: string) =>
    startDump(nodes.ports(old).binlog, { user: 'binlog', password }).then(() => 'OK', messageOf);
  await waitFor(async () => expect(await dumps('first')).toMatch(refused));
  await waitFor(async () => expect(await logStatus(old, 'second')).toBe(200));

  await transferTo(old);

  const { problems = [] } = await nodes.status(old);
  const texts = problems.filter(({ code }) => code === 'password-file').map(({ text }) => text);
  expect(texts).toEqual(
    ['binlog', 'app', 'administrator'].map((user) => expect.stringContaining(user)),
  );
  for (const user of ['app', 'administrator']) {
    const port = nodes.ports(old).readWrite;
    await expect(accountAt(port, { user, password: 'first' })).rejects.toThrow(refused);
    expect(await accountAt(port, { user, password: 'second' })).toBe(`${user}@%`);
  }
  expect(await dumps('first')).toMatch(refused);
  for (const user of users) writePassword(old, user, 'second');
  await waitFor(async () => expect(await dumps('second')).toBe('OK'));
});

test('a replica that is behind admits no replaced password, and still admits other accounts', async () => {
  await run(
    "CREATE USER clerk IDENTIFIED BY 'old'; CREATE DATABASE shop",
    'CREATE TABLE shop.t (id INT PRIMARY KEY)',
  );
  const [replica = ''] = (await roles()).replicas;
  const logIn = (user: string, password: string) =>
    accountAt(nodes.ports(replica).readOnly, { user, password }).catch(messageOf);
  {
    await using reader = await rootAt(replica);
    await eventually(() => reader.query('LOCK TABLES shop.t READ'), 'the replica has the table');
    await run('INSERT INTO shop.t VALUES (1)', "ALTER USER clerk IDENTIFIED BY 'new'");
    const { commitIndex } = (await nodes.status((await roles()).primary)).raft;
    await waitFor(async () =>
      expect((await nodes.status(replica)).raft.commitIndex).toBeGreaterThanOrEqual(commitIndex),
    );

    expect(await logIn('app', 'second')).toBe('app@%');
    expect(await logIn('clerk', 'old')).toContain('PROXY_REPLICA_BEHIND');
  }
  await waitFor(async () => expect(await logIn('clerk', 'new')).toBe('clerk@%'));
});

test('a dropped account and a revoked privilege stay away through a switchover', async () => {
  await run('DROP USER app', 'REVOKE REPLICATION SLAVE ON *.* FROM administrator');

  // Only a first-time primary is unhealthy until it has looked at the accounts.
  await transferTo(ids.find((id) => !formerPrimaries.has(id)) ?? '');

  for (const id of ids) {
    const { binlog, readWrite } = nodes.ports(id);
    const password = 'second';
    await expect(accountAt(readWrite, { user: 'app', password })).rejects.toThrow(refused);
    expect(await logStatus(id, password)).toBe(403);
    expect((await askAdmin(id, '/sessions', password)).status).toBe(200);
    await expect(startDump(binlog, { user: 'administrator', password })).rejects.toThrow(
      'REPLICATION SLAVE',
    );
  }
});

test('a node that restarts without a primary still knows the password, but keeps its log', async () => {
  await run("ALTER USER administrator IDENTIFIED BY 'last'");
  const stored = join(nodes.directoryOf('n1'), 'known-passwords.json');
  await using root = await rootAt((await roles()).primary);
  const [[row]] = await root.query<RowDataPacket[]>(
    "SELECT RIGHT(authentication_string, 40) AS hash FROM mysql.user WHERE User = 'administrator'",
  );
  await waitFor(async () => expect(readFileSync(stored, 'utf8')).toContain(row?.['hash']));
  for (const id of ids) await nodes.stop(id, 'SIGKILL');

  nodes.start('n1');

  const status = async (password: string) => (await askAdmin('n1', '/sessions', password)).status;
  expect(await eventually(() => status('second'), 'it is back')).toBe(401);
  expect([await status('last'), await logStatus('n1', 'last')]).toEqual([200, 503]);
});

function writePassword(id: string, user: string, password: string): void {
  writeFileSync(join(nodes.directoryOf(id), `${user}.password`), `${password}\n`, { mode: 0o600 });
}

function askAdmin(id: string, path: string, password: string): Promise<Response> {
  const headers = { authorization: basicAuthorization('administrator', password) };
  return fetch(`http://${nodes.adminAddress(id)}${path}`, { headers });
}

async function logStatus(id: string, password: string): Promise<number> {
  const response = await askAdmin(id, '/log?first=1', password);
  await response.body?.cancel();
  return response.status;
}

function roles(): Promise<{ readonly primary: string; readonly replicas: readonly string[] }> {
  return eventually(async () => {
    const [primary] = await nodes.primaries();
    if (primary === undefined) return null;
    formerPrimaries.add(primary);
    return { primary, replicas: ids.filter((id) => id !== primary) };
  }, 'there is a primary');
}

async function transferTo(id: string): Promise<void> {
  const isHealthy = async (): Promise<void> =>
    expect((await nodes.status(id)).mysql.health).toBe('ok');
  await waitFor(isHealthy);
  await mustSucceed(['transfer', id, '--admin', nodes.adminAddress(id)]);
  await waitFor(isHealthy);
}

function rootAt(id: string): ReturnType<typeof connectRoot> {
  return connectRoot({ directory: nodes.directoryOf(id) });
}

async function run(...statements: readonly string[]): Promise<void> {
  await using root = await rootAt((await roles()).primary);
  for (const sql of statements.flatMap((text) => text.split('; '))) await root.query(sql);
}
