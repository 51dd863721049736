import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { dataPath } from '../../node/directory/layout.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually, until } from '../support/eventually.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { type Ended, mustSucceed, runCommand } from '../support/run-command.ts';

// Nodes with `membership: declared`, which are only started, stopped and given a new node.yaml.

let nodes: LoneNodes;
const three = ['n1', 'n2', 'n3'];
const surplus = ['n4', 'n5'];
const five = [...three, ...surplus];
let rows = 0;

beforeAll(async () => {
  nodes = await LoneNodes.prepared(basePortOf('declared-members'));
  for (const id of five) nodes.configure(id, { membership: 'declared' });
  start(three);
});

afterAll(() => nodes?.[Symbol.asyncDispose]());

function start(ids: readonly string[]): void {
  for (const id of ids) nodes.start(id);
}

async function stop(ids: readonly string[], signal?: NodeJS.Signals): Promise<void> {
  await Promise.all(ids.map((id) => nodes.stop(id, signal)));
}

function declare(ids: readonly string[]): void {
  for (const id of ids) nodes.editMembers(id, ids);
}

function bootstrap(...options: readonly string[]): Promise<Ended> {
  return runCommand([
    'bootstrap',
    '--config',
    join(nodes.directoryOf('n2'), 'node.yaml'),
    ...options,
  ]);
}

function atFirst(...args: readonly string[]): readonly string[] {
  return [...args, '--admin', nodes.adminAddress('n1')];
}

function logged(id: string, event: string): Promise<void> {
  return until(() => nodes.outputOf(id).includes(`"${event}"`), `${id} logs ${event}`);
}

/** Inserts a row, and checks that all earlier ones are there. */
async function write(): Promise<void> {
  await using app = await nodes.connect('n1');
  rows += 1;
  await app.query('INSERT INTO shop.t VALUES (?)', [rows]);
  const [found] = await app.query<RowDataPacket[]>('SELECT id FROM shop.t');
  expect(found).toHaveLength(rows);
}

async function settled(ids: readonly string[]): Promise<void> {
  await eventually(
    async () => {
      const statuses = await Promise.all(ids.map((id) => nodes.status(id)));
      const primary = statuses.find(({ proxy }) => proxy.isGateOpen);
      const isSettled = statuses.every(
        ({ raft, mysql }) =>
          raft.memberKind === 'voter' &&
          raft.peers.length === ids.length - 1 &&
          mysql.health === 'ok' &&
          mysql.appliedIndex === primary?.raft.lastIndex,
      );
      return isSettled || null;
    },
    `the members are ${ids.join(', ')}, and all have caught up`,
  );
}

test('empty nodes wait for binraft bootstrap, which can be repeated (C16)', async () => {
  await logged('n1', 'bootstrap-awaited');
  expect((await runCommand(atFirst('status'))).output).toContain('bootstrap --config');
  const { output } = await runCommand(atFirst('status', '--json'));
  const [suggested = ''] = /bootstrap --config [^"]+/.exec(output) ?? [];

  expect(await runCommand(suggested.split(' '))).toEqual({
    status: 0,
    output: expect.stringContaining('was created'),
  });

  await using app = await nodes.connect('n1');
  await app.query('CREATE DATABASE shop');
  await app.query('CREATE TABLE shop.t (id INT PRIMARY KEY)');
  expect(await bootstrap()).toEqual({
    status: 0,
    output: expect.stringContaining('exists already'),
  });
  await write();
});

test('the cluster grows to the declared five, and refuses a manual change', async () => {
  declare(five);
  start(surplus);

  await settled(five);

  expect((await runCommand(atFirst('remove', 'n5', '--yes'))).output).toContain(
    'the members are declared',
  );
  await write();
});

test('writes go on when three of five stop at once, the primary among them, before the list changes (C15)', async () => {
  await mustSucceed(atFirst('transfer', 'n5'));

  await stop(['n3', ...surplus]);

  await write();
  declare(three);
  start(['n3']);
  await settled(three);
});

test('removed nodes return with their old data, and can be removed while they run', async () => {
  await write();
  declare(five);
  start(surplus);
  await settled(five);
  await mustSucceed(atFirst('transfer', 'n4'));

  declare(three);

  await settled(three);
  await stop(surplus);
  await write();
});

test('a node with a damaged log keeps its data until the others have a majority, and then rebuilds itself (G12)', async () => {
  await stop(['n2', 'n3'], 'SIGKILL');
  writeFileSync(dataPath(nodes.directoryOf('n3'), 'logDurableMark'), 'damaged');
  start(['n3']);
  await logged('n3', 'log-damaged');
  const { problems } = await eventually(() => nodes.status('n3'), 'n3 answers');
  expect(problems).toMatchObject([{ code: 'log-damaged' }]);
  expect(existsSync(dataPath(nodes.directoryOf('n3'), 'mysqlData'))).toBe(true);

  start(['n2']);

  await settled(three);
  await write();
});

test('a node that crashed while it discarded its data finishes that, and is admitted as an empty one', async () => {
  await stop(['n3']);
  writeFileSync(dataPath(nodes.directoryOf('n3'), 'discarding'), '');
  rmSync(join(dataPath(nodes.directoryOf('n3'), 'mysqlData'), 'shop'), { recursive: true });

  start(['n3']);

  await logged('n3', 'data-discarded');
  await settled(three);
  await write();
});

test('after the loss of all volumes, a backup starts a new cluster, but not under the old id', async () => {
  const backup = join(nodes.directory, 'backup');
  await mustSucceed(atFirst('backup', backup));
  const loseVolumes = async (settings: Record<string, unknown>): Promise<void> => {
    await stop(three, 'SIGKILL');
    for (const id of three) {
      nodes.empty(id);
      nodes.configure(id, settings);
    }
    start(three);
  };
  await loseVolumes({});
  expect(await bootstrap('--from', backup)).toEqual({
    status: 1,
    output: expect.stringContaining('a new clusterId'),
  });
  expect(await nodes.primaries()).toEqual([]);

  await loseVolumes({ clusterId: 'restored-cluster' });

  expect(await bootstrap('--from', backup)).toEqual({
    status: 0,
    output: expect.stringContaining('was created'),
  });
  await settled(three);
  await write();
});
