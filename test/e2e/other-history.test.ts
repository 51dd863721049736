import { cpSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { fetchCluster } from '../../cli/client/admin-client.ts';
import { isSettled } from '../../cli/fault-test/checks/convergence.ts';
import { installFounder } from '../../cli/restore/found-cluster.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { summarize } from '../../node/cluster/status/cluster-summary.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { readNodeConfig } from '../../node/config/config.ts';
import { dataPath } from '../../node/directory/layout.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { runCommand } from '../support/run-command.ts';

// n1 of a running cluster is founded again, as `adopt`, `restore` and `recover` do it. Each test
// begins and ends with n1 stopped, and with n2 and n3 serving.

let nodes: LoneNodes;
let rows = 0;

beforeAll(async () => {
  nodes = await LoneNodes.prepared(basePortOf('other-history'));
  for (const id of ['n1', 'n2', 'n3']) nodes.start(id);
  await run('CREATE DATABASE own; CREATE TABLE own.t (id INT PRIMARY KEY)');
  const [first] = await settled(['n1', 'n2', 'n3']);
  await nodes.stop('n1');
  await foundAgain(first as NodeStatus);
  await write();
});

afterAll(async () => {
  await nodes?.[Symbol.asyncDispose]();
});

test('an adoption is refused while the nodes of the cluster run', async () => {
  nodes.empty('n1');
  const adopt = ['adopt', strayCopy(), '--into', nodes.directoryOf('n1')];
  const { output } = await runCommand(adopt);

  expect(output.replaceAll(/\s+/g, ' ')).toContain('exists already, and runs on n2 and n3');
});

test('the stray node counts for nothing, serves nobody, and every node says so', async () => {
  startStray();
  for (const id of ['n1', 'n2', 'n3']) await problemSeenBy(id, 'does not belong');
  expect((await summaryOf('n2')).failuresSurvived).toBe(0);
  await write();

  await nodes.stop('n3');
  await problemSeenBy('n2', 'Neither side has a majority');
  await eventually(
    async () => !(await summaryOf('n2')).areWritesPossible || null,
    'n2 has no majority',
  );
  expect(await nodes.status('n1')).toMatchObject({
    proxy: { isGateOpen: false },
    raft: { role: 'follower' },
  });

  nodes.start('n3');
  await expectAllWrites();
});

test('disaster recovery refuses to mix the two histories', async () => {
  for (const id of ['n2', 'n3']) await nodes.stop(id);

  const { output } = await runCommand([
    'recover',
    nodes.directoryOf('n1'),
    nodes.directoryOf('n2'),
    '--plan',
  ]);

  expect(output.replaceAll(/\s+/g, ' ')).toContain('hold different clusters');
  for (const id of ['n2', 'n3']) nodes.start(id);
});

test('the stray node joins once its directory is empty', async () => {
  nodes.empty('n1');
  nodes.start('n1');
  await write();

  await settled(['n1', 'n2', 'n3']);
  expect((await summaryOf('n2')).problems.map(({ code }) => code)).not.toContain('other-history');
  await eventually(async () => (await summaryOf('n2')).failuresSurvived === 1 || null, 'n1 votes');
});

const configOfStray = () => readNodeConfig(join(nodes.directoryOf('n1'), 'node.yaml'));
const strayCopy = (): string => join(nodes.directory, 'stray');

async function foundAgain({ mysql }: NodeStatus): Promise<void> {
  const config = configOfStray();
  const server = join(nodes.directory, 'server');
  renameSync(dataPath(config.dataDirectory, 'mysql'), server);
  nodes.empty('n1');
  renameSync(server, dataPath(config.dataDirectory, 'restoring'));
  const data = {
    mysqlVersion: mysql.version,
    gtids: GtidSet.parse(mysql.gtidExecuted),
    oldIndex: 0,
  };
  await installFounder(config, data, new SystemClock());
  cpSync(nodes.directoryOf('n1'), strayCopy(), { recursive: true });
}

/** Starts n1 as it was founded, without what it has learned about the others. */
function startStray(): void {
  const directory = nodes.directoryOf('n1');
  rmSync(directory, { recursive: true });
  cpSync(strayCopy(), directory, { recursive: true });
  nodes.start('n1');
}

async function run(sql: string): Promise<void> {
  await using app = await nodes.connect('n2');
  for (const statement of sql.split('; ')) await app.query(statement);
}

async function write(): Promise<void> {
  rows += 1;
  await eventually(() => run(`REPLACE INTO own.t VALUES (${rows})`).then(() => true), 'a write');
}

async function expectAllWrites(): Promise<void> {
  await write();
  await settled(['n2', 'n3']);
  await using app = await nodes.connect('n3');
  expect((await app.query('SELECT COUNT(*) AS n FROM own.t'))[0]).toEqual([{ n: rows }]);
  await nodes.stop('n1');
}

async function summaryOf(id: string) {
  return summarize(
    await fetchCluster({ host: '127.0.0.1', port: nodes.ports(id).admin }),
    Date.now(),
  );
}

function problemSeenBy(id: string, text: string): Promise<unknown> {
  return eventually(async () => {
    const { problems } = await summaryOf(id);
    const found = problems.find(({ code }) => code === 'other-history');
    return (found?.text.includes(text) && found.nodes.join() === 'n1') || null;
  }, `${id} says of n1: ${text}`);
}

function settled(ids: readonly string[]): Promise<readonly NodeStatus[]> {
  return eventually(
    async () => {
      const statuses = await Promise.all(ids.map((id) => nodes.status(id)));
      return isSettled(statuses) ? statuses : null;
    },
    `${ids.join(', ')} have applied the log`,
  );
}
