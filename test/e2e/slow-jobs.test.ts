import { randomBytes } from 'node:crypto';
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { deadlineScaleVariable } from '../../base/deadline.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { deadlineScale } from '../support/deadline-scale.ts';
import { eventually } from '../support/eventually.ts';
import { fillLogUntil } from '../support/fill-log.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { mustSucceed } from '../support/run-command.ts';
import { SlowedProcesses } from '../support/slowed-processes.ts';
import { ids, restoredRows, rowsOn, settle } from './replay-support.ts';

// Each job is slowed down until it outlasts its longest deadline in base/DESIGN.md.

const minuteMs = 60_000;
const timeoutMs = 30 * minuteMs;
const mebibytes = 560;
const basePort = basePortOf('clones') + 40;
const checksum = 'CHECKSUM TABLE shop.bulk';
const slowStore = new URL('../support/slow-store.ts', import.meta.url);
let nodes: LoneNodes;
let expected: unknown;

vi.setConfig({ testTimeout: timeoutMs });
vi.stubEnv(deadlineScaleVariable, '1');

const pathOf = (name: string): string => join(nodes.directory, name);
const asking = (...args: string[]): string[] => [...args, '--admin', nodes.adminAddress('n1')];

async function minutesOf(work: Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work;
  return (performance.now() - beganMs) / minuteMs;
}

beforeAll(async () => {
  nodes = await LoneNodes.prepared(basePort);
  for (const id of ids) {
    nodes.configure(id, { snapshots: { everyLogMiB: 32 } });
    nodes.start(id);
  }
  await using app = await nodes.connect(await settle(nodes));
  await app.query('CREATE DATABASE shop');
  await app.query('CREATE TABLE shop.bulk (id SERIAL PRIMARY KEY, body MEDIUMBLOB)');
  await mustSucceed(asking('backup', pathOf('slow-store-log')));
  for (let row = 0; row < 2 * mebibytes; row += 1)
    await app.execute('INSERT INTO shop.bulk (body) VALUES (?)', [randomBytes(512 * 1024)]);
  await mustSucceed(asking('backup', pathOf('slow-store-log')), { timeoutMs });
  await fillLogUntil(app, async () => {
    const statuses = await Promise.all(ids.map((id) => nodes.status(id)));
    return statuses.every(({ raft }) => raft.firstIndex > 1);
  });
  expected = await rowsOn(nodes, await settle(nodes), checksum);
  vi.stubEnv('NODE_OPTIONS', `--import=${slowStore}`);
});

afterAll(() => nodes?.[Symbol.asyncDispose]());

async function slowCheck(replica: string): Promise<void> {
  const { pid } = (await nodes.status(replica)).mysql;
  const check = mustSucceed(asking('check'), { timeoutMs });
  {
    // The pauses grow with the nodes' deadline, or mysqld would have the time to finish.
    const turns = { runMs: 8, pauseMs: 800 * deadlineScale };
    using _slowed = new SlowedProcesses(pid === null ? [] : [pid], turns);
    const outlasted = delay(1.1 * minuteMs * deadlineScale, 'still running');
    expect(await Promise.race([check, outlasted])).toBe('still running');
  }
  expect(await check).toContain('EQUAL');
}

async function slowClone(id: string): Promise<void> {
  await nodes.stop(id);
  nodes.empty(id);
  nodes.configure(id, { snapshots: { mebibytesPerSecond: 1 } });
  nodes.start(id);
  const isReceived = async () => /clone-received|snapshot-fetched/.exec(nodes.outputOf(id));
  const minutes = await minutesOf(eventually(isReceived, `${id} has its data`, timeoutMs));
  await settle(nodes);

  expect(minutes).toBeGreaterThan(10);
  expect(nodes.outputOf(id).match(/clone-(?:begun|failed)/g)).toEqual(['clone-begun']);
  expect(await rowsOn(nodes, id, checksum)).toEqual(expected);
}

test.concurrent('a check outlasts its minute, and a clone its ten minutes', async () => {
  const primary = await settle(nodes);
  const replica = primary === 'n3' ? 'n2' : 'n3';
  await slowCheck(replica);
  await slowClone(replica);
});

test.concurrent('a restore outlasts its five minutes', async () => {
  const [source, into] = [[pathOf('slow-store-log'), '--port', `${basePort + 50}`], pathOf('then')];
  const restore = mustSucceed(['restore', ...source, '--into', into, '--exit'], { timeoutMs });
  expect(await minutesOf(restore)).toBeGreaterThan(5.5);
  expect((await restoredRows(source, into, checksum)).rows).toEqual(expected);
});

// This test comes last, because an emptied node would fetch its snapshot instead of a clone.
test('a backup outlasts the five minutes of its download', async () => {
  const backup = mustSucceed(asking('backup', pathOf('slow-store-snapshot')), { timeoutMs });
  expect(await minutesOf(backup)).toBeGreaterThan(5.5);
  await rename(pathOf('slow-store-snapshot'), pathOf('snapshot'));
  await mustSucceed(['backup', 'verify', pathOf('snapshot')]);
});
