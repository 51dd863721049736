import { copyFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readTcpTable, socketsIn } from '../../base/tcp-table.ts';
import { isSettled } from '../../cli/fault-test/checks/convergence.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { mustSucceed } from '../support/run-command.ts';
import { verify } from '../support/verify.ts';
import { Workload, type WriteHistory } from '../support/workload.ts';

// Clients open a connection for each statement.

const ids = ['n1', 'n2', 'n3'];
const sessions = 40;
let nodes: LoneNodes;

beforeAll(async () => {
  nodes = await LoneNodes.prepared(basePortOf('other-history') + 60);
  for (const id of ids) nodes.start(id);
  await using app = await nodes.connect('n1');
  await app.query('CREATE DATABASE short');
});

afterAll(async () => {
  await nodes?.[Symbol.asyncDispose]();
});

test('links are used again, and carry nothing from one session to the next', async () => {
  await lead('n1');
  for (const from of ['n2', 'n3'])
    expect(await newLinks({ from, to: 'n1' })).toBeLessThan(sessions / 2);
  for (const id of ids)
    for (let count = 0; count < sessions / 4; count += 1) await read(nodes.ports(id).readOnly);
});

test('no login fails while the cluster secret is changed', async () => {
  const file = join(nodes.directory, 'cluster.secret');
  const { errors } = await expectNoLoss('secret', async (load) => {
    copyFileSync(file, `${file}.old`);
    writeFileSync(file, 'a new secret\n');
    await untilAll(({ oldSecretCheck }) => oldSecretCheck !== undefined, 'have both secrets');
    await load.progress(20);
    rmSync(`${file}.old`);
    await untilAll(({ oldSecretCheck }) => oldSecretCheck === undefined, 'have one secret');
  });
  expect(errors).toEqual(new Map());
});

test('no write is lost or repeated when either end of the links is killed', async () => {
  await lead('n1');
  const { errors } = await expectNoLoss('kills', async (load) => {
    for (const id of ['n2', 'n1']) {
      await nodes.stop(id, 'SIGKILL');
      await load.progress(20);
      nodes.start(id);
      await untilAll(({ mysql }) => mysql.health === 'ok', 'are healthy');
      await load.progress(50);
    }
  });
  expect([...errors.keys()].filter((error) => error.includes('Duplicate'))).toEqual([]);
});

test('a node that is removed forwards no session, although it has idle links', async () => {
  await lead('n1');
  await read(nodes.ports('n2').readWrite);
  await mustSucceed(['remove', 'n2', '--yes', '--admin', nodes.adminAddress('n1')]);

  await expect(read(nodes.ports('n2').readWrite)).rejects.toThrow();
  await read(nodes.ports('n3').readWrite);
});

async function read(port: number): Promise<void> {
  const login = { host: '127.0.0.1', port, user: 'app', password: 'secret' };
  const session = await createConnection(login);
  expect((await session.query('SELECT @seen AS seen, @seen := 1 AS own'))[0]).toEqual([
    { seen: null, own: 1 },
  ]);
  await session.end();
}

/** The kernel lists a closed connection for another minute, at one of its ends. */
async function newLinks({ from, to }: { from: string; to: string }): Promise<number> {
  const port = nodes.ports(to).forwardReadWrite;
  const dialers = async (): Promise<Set<number>> =>
    new Set(
      socketsIn(await readTcpTable(), 'all')
        .filter(({ localPort, remotePort }) => localPort === port || remotePort === port)
        .map(({ localPort, remotePort }) => localPort + remotePort - port),
    );
  const before = await dialers();
  for (let count = 0; count < sessions; count += 1) await read(nodes.ports(from).readWrite);
  return (await dialers()).difference(before).size;
}

async function expectNoLoss(
  name: string,
  act: (load: Workload) => Promise<void>,
): Promise<WriteHistory> {
  const table = `short.${name}`;
  await using app = await nodes.connect('n1');
  await app.query(`CREATE TABLE ${table} (id VARCHAR(40) PRIMARY KEY, writer_note VARCHAR(80))`);
  const ports = ids.map((id) => nodes.ports(id).readWrite);
  const login = { user: 'app', password: 'secret' };
  await using load = new Workload({ ...login, ports, writers: 6, table, isReconnecting: true });
  await load.progress(50);
  await act(load);
  await load.progress(50);
  const history = await load.stop();
  const { violations } = await verify({ appPassword: 'secret', settled }, table, [history]);
  expect(violations).toEqual([]);
  return history;
}

async function lead(id: string): Promise<void> {
  await settled();
  if (!(await nodes.primaries()).includes(id))
    await mustSucceed(['transfer', id, '--admin', nodes.adminAddress('n1')]);
  await untilAll(({ raft }) => raft.leaderId === id, `follow ${id}`);
}

async function untilAll(holds: (status: NodeStatus) => boolean, what: string): Promise<void> {
  await eventually(async () => (await statuses()).every(holds) || null, `all nodes ${what}`);
}

function settled(): Promise<readonly NodeStatus[]> {
  return eventually(async () => {
    const all = await statuses();
    return isSettled(all) ? all : null;
  }, 'all nodes have applied the log');
}

function statuses(): Promise<readonly NodeStatus[]> {
  return Promise.all(ids.map((id) => nodes.status(id)));
}
