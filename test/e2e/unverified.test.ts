import { afterAll, beforeAll, expect, test } from 'vitest';
import { askNode } from '../../cli/client/admin-client.ts';
import { compareMethod } from '../../mysql-bridge/consistency/compare/compare-protocol.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { connectAdministrator } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { writeHidden } from '../support/hidden-write.ts';
import { kill } from '../support/processes.ts';
import { mustSucceed, runCommand } from '../support/run-command.ts';
import { allNodesBack, failOver } from '../support/strike-leader.ts';
import { queryEach, untilVerified } from '../support/verified-nodes.ts';

// Goal: what is not verified stays so and shows in the status, no planned handover passes it, and a
// former primary keeps its data until an operator chooses (G11, G13).
// Method: one cluster, in which single servers are changed without a trace before a statement.

let cluster: BinraftCluster;

beforeAll(async () => {
  cluster = await BinraftCluster.start({
    basePort: basePortOf('row-repair') + 20,
    isPatient: true,
  });
  await run(
    'CREATE DATABASE shop',
    'CREATE TABLE shop.people (id INT PRIMARY KEY, name VARCHAR(9))',
    "INSERT INTO shop.people VALUES (1, 'ann')",
    'CREATE TABLE shop.other (id INT PRIMARY KEY, c INT)',
  );
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
});

test('a dispute fails the test for a safe migration, and survives all but a choice', async () => {
  const { primary } = await roles();
  await change([primary], "INSERT INTO shop.people VALUES (2, 'bob')");

  await run('ALTER TABLE shop.people MODIFY name VARCHAR(8)');

  await untilAsked();
  for (const { verification } of await cluster.settled())
    expect(verification?.unverifiedStatements).toBeGreaterThan(0);
  const [replica] = cluster.nodes.filter(({ id }) => id !== primary.node);
  for (const command of [['transfer'], ['transfer', replica?.id ?? ''], ['remove', primary.node]])
    expect(await binraft(...command)).toMatch(/shop.people differs .* `binraft repair`/);
  expect(await binraft('drain', primary.node)).toContain('it still leads: shop.people differs');
  await binraft('undrain', primary.node);
  expect((await cluster.leader()).node).toBe(primary.node);

  kill(primary.pid, 'SIGTERM');
  await untilReplaced(primary);
  await expectKept(primary, 'SELECT name FROM shop.people WHERE id = 2', { name: 'bob' });
});

test('a primary that fails before a statement is verified keeps its result until a choice', async () => {
  const { primary } = await roles();
  await change([primary], "UPDATE shop.people SET name = 'anna' WHERE id = 1");
  await occupy(primary);
  await run('ALTER TABLE shop.people MODIFY name VARCHAR(7)');
  expect(await binraft('status')).toContain('not verified yet: 1 DDL or account statement');

  await failOver(cluster);

  await untilReplaced(primary);
  await expectKept(primary, 'SELECT name FROM shop.people WHERE id = 1', { name: 'anna' });
});

test('no switchover passes what a check has found against the primary', async () => {
  const { primary, replicas } = await roles();
  await change([primary], 'DELETE FROM shop.people WHERE id = 2');

  expect(await binraft('check', 'shop.people')).toContain('NOT EQUAL');

  expect(await binraft('transfer')).toContain('First choose the data to keep');
  await mustSucceed(['repair', '--keep', replicas[0]?.node ?? '', ...admin()]);
  await expectEverywhere('SELECT name FROM shop.people WHERE id = 2', { name: 'bob' });
});

test('a definition that differs is repaired while other tables keep changing', async () => {
  const { primary, replicas } = await roles();
  await change(replicas.slice(0, 1), 'CREATE TABLE shop.copy (name CHAR(9)) CHARSET latin1');
  await using _stream = await repeat('ALTER TABLE shop.other CHANGE c c INT');

  await run('CREATE TABLE IF NOT EXISTS shop.copy (name CHAR(9)) CHARSET utf8mb4');

  const sql = "SELECT TABLE_COLLATION FROM information_schema.TABLES WHERE TABLE_NAME = 'copy'";
  await eventually(async () => {
    const answers = await queryEach(cluster, sql).catch(() => null);
    return (answers && !JSON.stringify(answers).includes('latin1')) || null;
  }, 'the repair of the table');
  expect((await cluster.leader()).mysql.pid).toBe(primary.mysql.pid);
});

test('an account that keeps changing stays unverified, and a switchover does not pass it', async () => {
  await run('CREATE USER dev');
  const { primary, replicas } = await roles();
  await change(replicas, 'ALTER USER dev ACCOUNT LOCK');
  await using stream = await repeat('GRANT SELECT ON shop.* TO dev');
  await eventually(
    async () =>
      (await binraft('status')).match(/not verified yet:[^:]*dev@%/g)?.length === 3 ? true : null,
    'the status names the account on all nodes',
  );

  const { outcome, reason } = await cluster.transfer(null);

  await stream[Symbol.asyncDispose]();
  expect(outcome === 'handed-over' ? 'handed over' : reason).toContain('dev@%');
  expect((await cluster.leader()).node).toBe(primary.node);
  await expectEverywhere("SELECT account_locked AS locked FROM mysql.user WHERE User = 'dev'", {
    locked: 'N',
  });
});

test('a switchover succeeds during a stream of statements and of rows that replicas guess', async () => {
  await run(
    'CREATE TABLE shop.visit (id SERIAL, seen TIMESTAMP NULL, KEY k ((DATE(seen))))',
    'CREATE TABLE shop.tally (n INT, code INT UNIQUE)',
    'INSERT INTO shop.tally VALUES (0, NULL)',
  );
  await roles();
  await using _stream = await repeat(
    'CREATE TABLE shop.brief (id INT PRIMARY KEY)',
    'ALTER TABLE shop.other CHANGE c c INT',
    'CREATE USER lease',
    'UPDATE shop.tally SET n = n + 1',
    'BEGIN',
    'UPDATE shop.people SET name = LEFT(UUID(), 7) WHERE id = 1',
    'INSERT INTO shop.visit (seen) VALUES (NOW())',
    'COMMIT',
    'DROP USER lease',
    'DROP TABLE shop.brief',
  );

  for (let count = 0; count < 3; count += 1) {
    const { node } = await cluster.leader();
    const isBusy = async (): Promise<true | null> =>
      (await cluster.nodeStatus(node)).verification?.unverifiedStatements ? true : null;
    await eventually(isBusy, 'statements wait');
    const report = await cluster.transfer(null);
    expect(report, report.reason).toMatchObject({ outcome: 'handed-over' });
    const { verification } = await cluster.nodeStatus(report.to ?? '');
    expect(verification?.inherited).toBeNull();
  }
});

async function roles(): Promise<{ primary: NodeStatus; replicas: readonly NodeStatus[] }> {
  const replicas = (await untilVerified(cluster)).filter(({ mysql }) => mysql.role === 'replica');
  return { primary: await cluster.leader(), replicas };
}

async function change(
  nodes: readonly NodeStatus[],
  ...statements: readonly string[]
): Promise<void> {
  for (const status of nodes) await writeHidden(cluster.node(status.node), status, statements);
}

/** A node takes part in one comparison at a time, so its verification waits. */
async function occupy({ ports }: NodeStatus): Promise<void> {
  const body = {
    name: 'begin',
    session: 'test',
    with: { isBackground: true, method: compareMethod },
  };
  await eventually(async () => {
    const address = { host: '127.0.0.1', port: ports.admin };
    const response = await askNode(address, '/backup/checksums', { body });
    return (await response.text()).includes('"answer"') || null;
  }, 'the node is taken');
}

async function untilAsked(): Promise<void> {
  await eventually(async () => {
    const statuses = await cluster.settled();
    const { verification } = await cluster.leader();
    const odd = verification?.disputes?.find(({ ruling }) => ruling === 'contested')?.odd ?? [];
    const told = statuses.filter((one) => odd.includes(one.node) && one.verification?.open?.length);
    return (odd.length > 0 && told.length === odd.length) || null;
  }, 'the primary asks whose data to keep');
}

async function untilReplaced({ node, pid }: NodeStatus): Promise<void> {
  await eventually(async () => {
    const now = await cluster.nodeStatus(node).catch(() => null);
    return now === null || now.pid === pid ? null : true;
  }, `${node} has restarted`);
  await allNodesBack(cluster);
  expect((await cluster.leader()).node).not.toBe(node);
}

/** The former primary is in the minority. No check repairs it, and a choice spreads its data. */
async function expectKept({ node }: NodeStatus, sql: string, row: object): Promise<void> {
  expect(await binraft('check')).toContain(`${node} is not rebuilt`);
  await untilAsked();
  expect(await binraft('check')).toContain(`${node} is not rebuilt`);
  expect(await binraft('status')).toContain('All nodes keep their data until you choose');
  await mustSucceed(['repair', '--keep', node, ...admin()]);
  await expectEverywhere(sql, row);
}

async function expectEverywhere(sql: string, row: object): Promise<void> {
  await untilVerified(cluster);
  expect(await queryEach(cluster, sql)).toEqual(cluster.nodes.map(() => [row]));
}

/** Runs the statements again and again in one session, until the result is disposed of. */
async function repeat(...statements: readonly string[]): Promise<AsyncDisposable> {
  const session = await connectAdministrator(cluster);
  let isStopped = false;
  const running = (async () => {
    await using _closer = session;
    while (!isStopped) for (const sql of statements) await session.query(sql);
  })();
  running.catch(() => undefined);
  return {
    async [Symbol.asyncDispose]() {
      isStopped = true;
      await running;
    },
  };
}

async function run(...statements: readonly string[]): Promise<void> {
  await using session = await connectAdministrator(cluster);
  for (const sql of statements) await session.query(sql);
}

function admin(): readonly string[] {
  return ['--admin', String(cluster.nodes[0]?.adminPort)];
}

/** The output, in one line. */
async function binraft(...args: readonly string[]): Promise<string> {
  return (await runCommand([...args, ...admin()])).output.replaceAll(/\s+/g, ' ');
}
