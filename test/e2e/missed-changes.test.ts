import { copyFileSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { fetchCluster } from '../../cli/client/admin-client.ts';
import { isSettled } from '../../cli/fault-test/checks/convergence.ts';
import { type ClusterSummary, summarize } from '../../node/cluster/status/cluster-summary.ts';
import type { Problem, ProblemCode } from '../../node/cluster/status/problems.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { fillLogUntil } from '../support/fill-log.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { mustSucceed } from '../support/run-command.ts';

// n1 is down during a change, and returns.

const three = ['n1', 'n2', 'n3'];
const others = ['n2', 'n3', 'n4'];
let nodes: LoneNodes;

beforeAll(async () => {
  nodes = await LoneNodes.prepared(basePortOf('other-history') + 30);
  for (const id of ['n1', ...others])
    nodes.configure(id, {
      snapshots: { everyLogMiB: 1, heldLogMiB: 1, mebibytesPerSecond: 1000 },
    });
  for (const id of three) nodes.start(id);
  await settled(three);
  await forgetFirstMembers();
});

afterAll(async () => {
  await nodes?.[Symbol.asyncDispose]();
});

test('a node follows a leader that was added while it was down', async () => {
  const admin = ['--admin', nodes.adminAddress('n2')];
  await nodes.stop('n1');
  nodes.editMembers('n4', [...three, 'n4']);
  nodes.configure('n4', { newcomer: true });
  nodes.start('n4');
  await eventually(() => nodes.status('n4'), 'n4 answers');
  await mustSucceed(['add', 'n4', '--host', `127.0.0.1:${nodes.ports('n4').raft}`, ...admin]);
  await settled(others);
  await eventually(() => mustSucceed(['transfer', 'n4', ...admin]).then(() => true), 'n4 leads');

  nodes.start('n1');
  await settled([...three, 'n4']);

  expect((await nodes.status('n1')).raft.leaderId).toBe('n4');
  expect(nodes.outputOf('n1')).not.toContain('other-history');
});

test('a node that has missed a change of the cluster secret names itself, and joins as advised', async () => {
  const shared = join(nodes.directory, 'cluster.secret');
  const own = join(nodes.directoryOf('n1'), 'cluster.secret');
  await nodes.stop('n1');
  copyFileSync(shared, own);
  nodes.configure('n1', { accounts: { clusterSecretFile: own } });
  renameSync(shared, `${shared}.old`);
  writeFileSync(shared, 'the new secret\n', { mode: 0o600 });
  for (const id of others) await restart(id);
  await settled(others);
  rmSync(`${shared}.old`);
  for (const id of others) await untilOnlyOneSecret(id);

  nodes.start('n1');
  const { advice } = await onlyProblemOfN1('other-secret');
  expect(advice).toContain('cluster.secret.old');
  renameSync(own, `${own}.old`);
  copyFileSync(shared, own);
  await restart('n1');

  await settled(['n1', ...others]);
});

test('a node that has missed a change of addresses names itself', async () => {
  const path = join(nodes.directoryOf('n1'), 'node.yaml');
  const config = parse(readFileSync(path, 'utf8'));
  const members = ['n2', 'n3'].map((id) => ({
    ...config.members.find((one: { id: string }) => one.id === id),
    host: '127.0.0.9',
  }));
  writeFileSync(path, stringify({ ...config, members: [config.members[0], ...members] }));

  await restart('n1');

  const moved = ['n2', 'n3'].map((id) => `${id} is at 127.0.0.1:${nodes.ports(id).raft}`);
  await eventually(async () => {
    const { problems } = await summaryOfN1();
    return problems.find(({ text }) => moved.every((place) => text.includes(place))) ?? null;
  }, 'n1 names the new addresses');
  expect((await summaryOfN1()).problems.map(({ code }) => code)).not.toContain('unreachable');
});

/** Changes the members, and compacts each log past that. */
async function forgetFirstMembers(): Promise<void> {
  const admin = ['--admin', nodes.adminAddress('n2')];
  for (const command of ['demote', 'promote']) await mustSucceed([command, 'n3', ...admin]);
  await using app = await nodes.connect('n2');
  await fillLogUntil(app, async () => {
    const statuses = await Promise.all(three.map((id) => nodes.status(id)));
    return statuses.every(({ raft }) => raft.firstIndex > raft.membershipIndex);
  });
}

async function restart(id: string): Promise<void> {
  await nodes.stop(id);
  nodes.start(id);
}

async function untilOnlyOneSecret(id: string): Promise<void> {
  const hasOne = async (): Promise<true | null> =>
    (await nodes.status(id)).oldSecretCheck === undefined || null;
  await eventually(hasOne, `${id} has dropped the old secret`);
}

async function summaryOfN1(): Promise<ClusterSummary> {
  const cluster = await fetchCluster({ host: '127.0.0.1', port: nodes.ports('n1').admin });
  return summarize(cluster, Date.now());
}

function onlyProblemOfN1(code: ProblemCode): Promise<Problem> {
  return eventually(async () => {
    const { problems } = await summaryOfN1();
    const [first, second] = problems.filter(({ level }) => level !== 'info');
    return first?.code === code && first.nodes.join() === 'n1' && second === undefined
      ? first
      : null;
  }, `the only problem is ${code} of n1`);
}

function settled(ids: readonly string[]): Promise<true> {
  return eventually(
    async () => isSettled(await Promise.all(ids.map((id) => nodes.status(id)))) || null,
    `${ids.join(', ')} have applied the log`,
  );
}
