import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import type { Connection } from 'mysql2/promise';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { eventually } from '../support/eventually.ts';
import { fillLog } from '../support/fill-log.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { freeBasePort } from '../support/low-port.ts';
import { prepareServers } from '../support/prepare-servers.ts';
import { connectRoot } from '../support/root-connection.ts';

// One real node that runs out of file descriptors, or whose own queries fail.

const resources = new AsyncDisposableStack();
let nodes: LoneNodes;
let app: Connection;
let first: NodeStatus;

beforeAll(async () => {
  nodes = resources.use(new LoneNodes(await freeBasePort()));
  nodes.editMembers('n1', ['n1']);
  nodes.configure('n1', { listen: { grpcPort: nodes.ports('n1').grpc }, proxy: { workers: 2 } });
  await prepareServers(nodes.directory, ['n1']);
  nodes.start('n1');
  app = resources.use(await nodes.connect('n1'));
  await app.query('CREATE DATABASE d');
  await app.query('CREATE TABLE d.t (id INT AUTO_INCREMENT PRIMARY KEY)');
  first = await nodes.status('n1');
}, 300_000);
afterAll(() => resources.disposeAsync());

test('a node that is near its reserve of open files, but not in it, refuses nobody', async () => {
  // The reserve is 24, and a session takes two.
  limitOpenFiles(readdirSync(`/proc/${first.pid}/fd`).length + 40);

  for (let count = 0; count < 10; count += 1) await (await logIn()).end();

  await expectUndisturbed();
});

test('at its limit of open files, a node refuses new connections and serves the open ones', async () => {
  limitOpenFiles(readdirSync(`/proc/${first.pid}/fd`).length + 40);
  const sessions: Connection[] = [];
  onTestFinished(() => sessions.forEach((session) => void session.destroy()));
  const logInUntilRefused = async (): Promise<void> => {
    while (sessions.length < 40) sessions.push(await logIn());
  };
  await expect(logInUntilRefused()).rejects.toThrow('Too many connections');
  await hasProblems(['open-files']);

  const sockets = await connectEverywhere(60);
  // Small commits make the log preallocate, and large ones make it begin new files.
  for (let count = 0; count < 100; count += 1) await app.query('INSERT INTO d.t VALUES ()');
  await fillLog(app, 10);

  for (const one of [...sockets, ...sessions]) one.destroy();
  await expectUndisturbed();
});

test('a node that can open no file at all keeps its MySQL, and does not blame its disk', async () => {
  const restore = limitOpenFiles(3);
  await connectEverywhere(3);
  // The disk is probed once a second.
  await app.query('DO SLEEP(3)');
  restore();

  await expectUndisturbed();
});

test('a check that keeps failing is a problem in the status until it succeeds again', async () => {
  await using root = await connectRoot({ directory: nodes.directoryOf('n1') });
  await root.query('CREATE DATABASE binraft_move');
  await root.query('CREATE TABLE binraft_move.state (id INT PRIMARY KEY)');

  const [problem] = await hasProblems(['housekeeping']);
  expect(problem?.text).toMatch(/^the check of a database move keeps failing: .*Unknown column/);

  await root.query('DROP DATABASE binraft_move');
  await hasProblems([]);
});

/** Returns the function that lifts the limit again. */
function limitOpenFiles(limit: number): () => void {
  const set = (soft: number): void =>
    void execFileSync('prlimit', [`--pid=${first.pid}`, `--nofile=${soft}:`]);
  set(limit);
  onTestFinished(() => set(1024));
  return () => set(1024);
}

async function logIn(): Promise<Connection> {
  const port = nodes.ports('n1').readWrite;
  const session = await createConnection({
    host: '127.0.0.1',
    port,
    user: 'app',
    password: 'secret',
  });
  return session.on('error', () => undefined);
}

/** Opens silent connections to each port of the node. */
async function connectEverywhere(count: number): Promise<readonly Socket[]> {
  const { mysql: _mysql, mysqlAdmin: _admin, ...ports } = nodes.ports('n1');
  const sockets = Object.values(ports).flatMap((port) =>
    Array.from({ length: count }, () =>
      connect(port, '127.0.0.1')
        .on('error', () => undefined)
        .resume(),
    ),
  );
  onTestFinished(() => sockets.forEach((socket) => void socket.destroy()));
  await Promise.allSettled(sockets.map((socket) => once(socket, 'connect')));
  return sockets;
}

function hasProblems(codes: readonly string[]): Promise<NonNullable<NodeStatus['problems']>> {
  return eventually(async () => {
    const { problems = [] } = await nodes.status('n1');
    return problems.map(({ code }) => code).join() === codes.join() ? problems : null;
  }, `the problems of the node are [${codes}]`);
}

async function expectUndisturbed(): Promise<void> {
  await hasProblems([]);
  await using session = await nodes.connect('n1');
  for (const one of [app, session]) await one.query('INSERT INTO d.t VALUES ()');
  const { pid, mysql, raft } = await nodes.status('n1');
  expect([pid, mysql.pid, raft.term]).toEqual([first.pid, first.mysql.pid, first.raft.term]);
  expect(nodes.outputOf('n1')).not.toContain('mysql-disk-fault');
}
