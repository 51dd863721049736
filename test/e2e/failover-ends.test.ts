import type { RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster, type ServingNode, type TestNode } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { deadlineScale } from '../support/deadline-scale.ts';
import { eventually } from '../support/eventually.ts';
import { kill } from '../support/processes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { stallTests } from './stalls.ts';

// No session on a follower may keep that node from being promoted. The tests share one cluster.

let cluster: BinraftCluster;
beforeAll(async () => {
  cluster = await BinraftCluster.start({
    basePort: basePortOf('failover-ends'),
    isPatient: true,
    // A reader must outlast the time for which a switchover waits before it is refused.
    settings: `mysql: { readerHoldMs: ${15_000 * deadlineScale} }`,
  });
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await app.query('CREATE DATABASE ends; CREATE TABLE ends.t (id INT PRIMARY KEY, v INT)');
  await app.query('INSERT INTO ends.t VALUES (1, 1), (2, 2)');
  await app.query('CREATE TABLE ends.keyless (n INT, v INT)');
  await app.query(
    `SET cte_max_recursion_depth = 100000; INSERT INTO ends.keyless
      WITH RECURSIVE r (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r WHERE n < 60000) SELECT n, n FROM r`,
  );
  await cluster.settled();
}, 240_000);
afterAll(() => cluster?.[Symbol.asyncDispose]());

async function followers(): Promise<readonly TestNode[]> {
  const { node } = await cluster.leader();
  return cluster.nodes.filter(({ id }) => id !== node);
}

/** Opens sessions that block the applier in every possible way, until they are disposed of. */
async function occupy(node: TestNode): Promise<AsyncDisposable> {
  const sessions = new AsyncDisposableStack();
  const idle = sessions.use(await connectApp(cluster, node.readOnlyPort));
  await idle.query('BEGIN; SELECT * FROM ends.t');
  const locking = sessions.use(await connectApp(cluster, node.readOnlyPort));
  await locking.query('BEGIN; SELECT * FROM ends.t FOR SHARE');
  const tables = sessions.use(await connectApp(cluster, node.readOnlyPort));
  await tables.query('LOCK TABLES ends.t READ');
  const long = sessions.use(await connectApp(cluster, node.readOnlyPort));
  long.query('SELECT SLEEP(600) FROM ends.t').catch(() => undefined);
  const backup = sessions.use(await connectRoot(node));
  await backup.query('LOCK INSTANCE FOR BACKUP');
  const administrator = sessions.use(await connectRoot(node));
  await administrator.query('BEGIN');
  await administrator.query('SELECT * FROM ends.t');
  return sessions;
}

test('a reader that blocks DDL is reported, prevents a transfer to its node, and is ended after its time limit', async () => {
  const { ports } = await cluster.leader();
  const [held, free] = await followers();
  if (held === undefined || free === undefined) throw new Error('three nodes have two followers');
  await using reader = await connectApp(cluster, held.readOnlyPort);
  const ended = new Promise((resolve) => reader.once('error', resolve));
  await reader.query('BEGIN; SELECT * FROM ends.t');
  await using app = await connectApp(cluster, ports.readWrite);
  await app.query('ALTER TABLE ends.t ADD COLUMN held INT');

  await eventually(async () => {
    const { mysql } = await cluster.nodeStatus(held.id);
    return mysql.heldBy?.includes('a session of app') === true ? true : null;
  }, 'the status names who holds up the applier');
  expect(await cluster.transfer(held.id)).toMatchObject({
    outcome: 'refused',
    reason: expect.stringContaining('a session of app'),
  });
  expect(await cluster.transfer(null)).toMatchObject({
    outcome: 'handed-over',
    isServing: true,
    to: free.id,
  });

  await expect(ended).resolves.toMatchObject({
    message: expect.stringContaining('PROXY_READER_ENDED'),
  });
  await cluster.settled();
}, 180_000);

test('readers, locks and backups on the followers do not hold up the next leader', async () => {
  const leader = await cluster.leader();
  const loggedBefore = new Map(cluster.nodes.map(({ id }) => [id, cluster.logOf(id).length]));
  await using held = new AsyncDisposableStack();
  for (const node of await followers()) held.use(await occupy(node));
  await using app = await connectApp(cluster, leader.ports.readWrite);
  await app.query('UPDATE ends.t SET v = v + 1; ALTER TABLE ends.t ADD COLUMN w INT');
  await app.query('UPDATE ends.keyless SET v = v + 1');

  kill(leader.pid, 'SIGKILL');

  const survivor = cluster.nodes.find(({ id }) => id !== leader.node);
  await using next = await connectApp(cluster, survivor?.readWritePort ?? 0);
  await expect(next.query('INSERT INTO ends.t (id) VALUES (3)')).resolves.toBeDefined();
  // The promotion has ended the sessions, and did not wait until their time was over.
  const { node } = await cluster.leader();
  const logged = cluster.logOf(node).slice(loggedBefore.get(node));
  const event = 'sessions-in-the-way-ended';
  // The killed node restarts and may win the election. It has no such sessions.
  if (node !== leader.node)
    expect(logged).toContainEqual(expect.objectContaining({ event, why: 'promotion' }));
  expect(logged).not.toContainEqual(expect.objectContaining({ event, why: 'readerHoldMs' }));
}, 180_000);

/** A node reports its server as the primary until it has noticed the server's death. */
function leaderAfter(deadPid: number | null): Promise<ServingNode> {
  return eventually(async () => {
    const serving = await cluster.leader();
    return serving.mysql.pid === deadPid ? null : serving;
  }, 'another server is the primary');
}

/**
 * Ends the primary's server during a statement, and beside an innocent one. SIGSEGV goes to the
 * statement's own thread, as with a MySQL bug. Returns the id of the process.
 */
async function killServerWith(
  sql: string,
  lastPid: number | null,
  signal: NodeJS.Signals,
): Promise<number> {
  const leader = await leaderAfter(lastPid);
  await using app = await connectApp(cluster, leader.ports.readWrite);
  await using other = await connectApp(cluster, leader.ports.readWrite);
  const innocent = 'SELECT SLEEP(600) AS other';
  const outcomes = Promise.allSettled([app.query(sql), other.query(innocent)]);
  await using root = await connectRoot(cluster.node(leader.node));
  const threadOf = (text: string): Promise<number> =>
    eventually(async () => {
      const [rows] = await root.query<RowDataPacket[]>(
        'SELECT THREAD_OS_ID AS id FROM performance_schema.threads WHERE PROCESSLIST_INFO = ?',
        [text],
      );
      return rows.length === 0 ? null : Number(rows[0]?.['id']);
    }, `${text} runs`);
  await threadOf(innocent);
  kill(await threadOf(sql), signal);
  expect(await outcomes).toMatchObject([{ status: 'rejected' }, { status: 'rejected' }]);
  return leader.mysql.pid;
}

test('a statement that ran during two server crashes is refused until an operator allows it', async () => {
  // Each hand-over needs a successor whose server runs.
  await cluster.settled();
  const first = await killServerWith('SELECT SLEEP(600) AS deadly', null, 'SIGKILL');
  const second = await killServerWith('SELECT SLEEP(601) AS deadly', first, 'SIGSEGV');

  const { ports, node } = await leaderAfter(second);
  await using app = await connectApp(cluster, ports.readWrite);
  await expect(app.query('SELECT SLEEP(0) AS deadly')).rejects.toThrow('PROXY_STATEMENT_DEADLY');
  await expect(app.query('SELECT SLEEP(0) AS other')).resolves.toBeDefined();

  const { refusedStatements = [] } = await cluster.nodeStatus(node);
  const [refused] = refusedStatements;
  expect(refusedStatements).toMatchObject([{ deaths: 2 }]);
  const allowed = await fetch(`http://127.0.0.1:${ports.admin}/statements`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', authorization: cluster.administrator },
    body: JSON.stringify({ allow: refused?.digest }),
  });
  expect(allowed.ok).toBe(true);
  await expect(app.query('SELECT SLEEP(0) AS deadly')).resolves.toBeDefined();
}, 240_000);

stallTests(() => cluster);
