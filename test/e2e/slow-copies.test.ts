import { globSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually, until } from '../support/eventually.ts';
import { fillLog, fillLogUntil } from '../support/fill-log.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { whilePaused } from '../support/processes.ts';
import { type Ended, mustSucceed, runCommand } from '../support/run-command.ts';

// Small data at a low rate stands in for a terabyte.

const mebibyte = 1024 * 1024;
const snapshots = { everyLogMiB: 1, heldLogMiB: 2, mebibytesPerSecond: 2 };
const ids = ['n1', 'n2', 'n3'];
const absenceMs = 70_000;
let nodes: LoneNodes;

beforeAll(async () => {
  nodes = await LoneNodes.prepared(basePortOf('clones') + 20);
  for (const id of ids) {
    nodes.configure(id, { snapshots });
    nodes.start(id);
  }
});

afterAll(() => nodes?.[Symbol.asyncDispose]());

test('a clone continues after its donor was silent for over a minute', async () => {
  const [primary = '', away = '', donor = ''] = await healthy();
  await nodes.stop(away, 'SIGKILL');
  await using app = await nodes.connect(primary);
  await fillLog(app, 1);
  const { commitIndex } = (await nodes.status(primary)).raft;
  await fillLogUntil(app, async () => {
    const statuses = await Promise.all([primary, donor].map((id) => nodes.status(id)));
    return statuses.every(({ raft }) => raft.firstIndex > commitIndex);
  });

  nodes.start(away);
  const { mysql } = await copying(away, 'fetching');
  await silence(donor);
  await healthy();

  expect(mysql.entriesBehind).toBe(1);
  expect(nodes.outputOf(away).match(/clone-(?:begun|failed|received)/g)).toEqual([
    'clone-begun',
    'clone-received',
  ]);
});

test('a backup needs one snapshot, although the log outgrows its limit and nodes are away', async () => {
  const [primary = '', taker = '', asked = ''] = await healthy();
  const target = join(nodes.directory, 'backup');
  const command = (...args: string[]): Promise<Ended> =>
    runCommand([...args, '--admin', nodes.adminAddress(asked)], { timeoutMs: 600_000 });

  const taking = command('snapshot', taker);
  const { totalBytes = 0 } = (await copying(taker, 'taking')).snapshots?.taking ?? {};
  await using app = await nodes.connect(primary);
  await fillLog(app, 5 * snapshots.heldLogMiB);
  await silence(asked);
  const taken = await taking;
  expect(taken.status, taken.output).toBe(0);
  const [held] = (await nodes.status(taker)).snapshots?.held ?? [];
  expect(totalBytes / (held?.bytes ?? 0)).toBeCloseTo(1, 0);

  const backup = command('backup', target);
  await until(() => globSync(`${target}/snapshot.*.1.zst`).length > 0, 'the copy is under way');
  await nodes.stop(taker, 'SIGKILL');
  await delay(absenceMs);
  nodes.start(taker);
  const { status, output } = await backup;

  expect(status, output).toBe(0);
  const listing = JSON.parse(await mustSucceed(['backup', 'list', target, '--json']));
  expect(listing.snapshots).toMatchObject([{ takenAt: held?.takenAt }]);
  await mustSucceed(['backup', 'verify', target]);
});

async function silence(id: string): Promise<void> {
  await whilePaused((await nodes.status(id)).pid, () => delay(absenceMs));
}

function copying(id: string, job: 'fetching' | 'taking'): Promise<NodeStatus> {
  return eventually(async () => {
    const status = await nodes.status(id);
    return (status.snapshots?.[job]?.bytes ?? 0) > 24 * mebibyte ? status : null;
  }, `${id} has copied a part`);
}

/** Waits until all servers are healthy, and returns their ids with the primary first. */
function healthy(): Promise<string[]> {
  return eventually(async () => {
    const statuses = await Promise.all(ids.map((id) => nodes.status(id)));
    const primary = statuses.find(({ proxy }) => proxy.isGateOpen);
    const isWell = statuses.every(
      ({ mysql }) => mysql.health === 'ok' && mysql.entriesBehind === 0 && mysql.rebuild === 'none',
    );
    return primary && isWell ? [...new Set([primary.node, ...ids])] : null;
  }, 'all servers are healthy');
}
