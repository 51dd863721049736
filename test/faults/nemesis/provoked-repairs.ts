import { ok } from 'node:assert/strict';
import type { RowDataPacket } from 'mysql2/promise';
import type { Provocation, ProvokedWork } from '../../../cli/fault-test/nemesis/aimed.ts';
import { runOnPrimary } from '../../../cli/fault-test/nemesis/clone.ts';
import { killNode } from '../../../cli/fault-test/nemesis/disruptions.ts';
import { watchEvents } from '../../../cli/fault-test/node-events.ts';
import { servingLeader, statuses } from '../../../cli/scratch/serving-leader.ts';
import { eventually } from '../../support/eventually.ts';
import { writeHidden } from '../../support/hidden-write.ts';
import { connectRoot } from '../../support/root-connection.ts';
import { runCommand } from '../../support/run-command.ts';
import type { FaultSite } from '../site.ts';
import { randomFollower, repeat } from './sql-faults.ts';

// A row repair, a careful retry and a decision of `binraft replay` take milliseconds. So each
// changes two rows of a new table, and a reader locks the second until the fault has begun. Row 1
// holds 1 and row 2 holds 10, so that their sum shows a change that is half done, or done twice.

/** A replica differs in both rows, and `binraft check` begins to repair it. */
export async function provokeRowRepair(provocation: Provocation<FaultSite>): Promise<ProvokedWork> {
  const { site } = provocation;
  const table = await createTable(provocation);
  const mayFlawWin = await isDecisionUncompared(site);
  const leader = await servingLeader(site);
  const replica = randomFollower(provocation, leader).id;
  const logged = watchEvents(site, replica);
  await changeUnnoticed(site, replica, `UPDATE ${table} SET n = 0`);
  const untilBlocked = await lockSecondRow(provocation, replica, table);
  // A check may leave out a replica that lags, so it is repeated until a repair has begun.
  const blocked = new AbortController();
  const { ended: checking } = repeat(blocked.signal, () =>
    runCommand(['check', table, ...site.asking(leader.id)]).then(() => true),
  );
  await untilBlocked().finally(() => blocked.abort());
  return {
    text: `${replica} replaces its rows of ${table} with those of ${leader.id}`,
    roles: { replica, primary: leader.id },
    isUnfinished: () => logged('rows-repaired') === 0,
    async finish() {
      await checking;
      await eventually(() => repairAgain(site, table, mayFlawWin), `${table} is repaired`);
      return `${replica} is equal; row repairs: ${logged('rows-repaired')}, clones: ${logged('clone-received')}`;
    },
  };
}

/** Does what an operator would do after an interrupted repair. True if nothing is left to do. */
async function repairAgain(
  site: FaultSite,
  table: string,
  mayFlawWin: boolean,
): Promise<true | null> {
  const sums = await sumsOf(site, table, [0, 11]);
  const right = site.nodes.filter((_, at) => sums[at] === 11).map((node) => node.id);
  if (right.length === site.nodes.length || (right.length === 0 && mayFlawWin)) return true;
  ok(right[0], `no node has the right rows of ${table}`);
  const { id } = await servingLeader(site);
  // The replica may have become the primary, or have been cloned.
  const isClear = right.includes(id) && 2 * right.length > site.nodes.length;
  const command = isClear ? ['check', table] : ['repair', '--keep', right[0]];
  await runCommand([...command, ...site.asking(id)]);
  return null;
}

/** All replicas refuse a transaction, and are in the middle of its careful form. */
export async function provokeRetry(provocation: Provocation<FaultSite>): Promise<ProvokedWork> {
  const { site } = provocation;
  const table = await createTable(provocation);
  const seats = `${table}_seats`;
  await runOnPrimary(site, [
    `CREATE TABLE ${seats} (code VARCHAR(8) UNIQUE)`,
    `INSERT INTO ${seats} VALUES ${Array.from({ length: 200 }, (_, at) => `('a${at + 100}')`)}`,
  ]);
  const leader = await servingLeader(site);
  const replica = randomFollower(provocation, leader).id;
  const logged = watchEvents(site, replica);
  const waits = await Promise.all(
    othersThan(site, leader.id).map((id) => lockSecondRow(provocation, id, table)),
  );
  await runOnPrimary(site, [
    'BEGIN',
    // Only the collation knows that each row takes the value which the row before has freed.
    `UPDATE ${seats} SET code = CONCAT('A', SUBSTR(code, 2) + 1) ORDER BY code DESC`,
    `UPDATE ${table} SET n = 2 * n`,
    'COMMIT',
  ]);
  await Promise.all(waits.map((untilBlocked) => untilBlocked()));
  return {
    text: `the replicas of ${leader.id} retry a transaction in a careful form`,
    roles: { replica, primary: leader.id },
    isUnfinished: () => logged('applier-retries') > 0,
    async finish() {
      await untilSum(site, table, { before: [0, 11], after: 22 });
      return `all nodes have the transaction; retries on ${replica}: ${logged('applier-retries')}`;
    },
  };
}

/**
 * No replica can apply a transaction, and the primary dies. The transaction is replaced, and a
 * follower of the new leader is in the middle of the replacement.
 */
export async function provokeDecision(provocation: Provocation<FaultSite>): Promise<ProvokedWork> {
  const { site } = provocation;
  const table = await createTable(provocation);
  const lost = (await servingLeader(site)).id;
  for (const id of othersThan(site, lost))
    await changeUnnoticed(site, id, `DELETE FROM ${table} WHERE id = 1`);
  await runOnPrimary(site, [`UPDATE ${table} SET n = 2 * n`]);
  await killNode(site, lost);
  await using unlessProvoked = new AsyncDisposableStack();
  unlessProvoked.defer(() => site.revive(lost));
  const { leader, gtid } = await untilStuck(site);
  const [follower = ''] = othersThan(site, lost, leader);
  const logged = watchEvents(site, follower);
  const untilBlocked = await lockSecondRow(provocation, follower, table);
  const sql = `REPLACE INTO ${table} VALUES (1, 2); UPDATE ${table} SET n = 2 * n WHERE id = 2`;
  const deciding = runCommand(['replay', '--replace', gtid, '--with', sql, ...site.asking(leader)]);
  await untilBlocked().catch(async (cause: unknown) => {
    throw new Error((await deciding).output, { cause });
  });
  unlessProvoked.move();
  return {
    text: `${follower} applies the replacement that ${leader} has logged, and ${lost} is down`,
    roles: { leader, follower },
    isNodeDown: true,
    isUnfinished: () => logged('transaction-replaced') > 0,
    async finish() {
      // The decision alone must give the cluster a primary.
      await servingLeader(site).finally(() => site.revive(lost));
      await deciding;
      await untilSum(site, table, { before: [0, 10, 11], after: 22 });
      return 'all nodes have the result of the replacement';
    },
  };
}

function untilStuck(site: FaultSite): Promise<{ readonly leader: string; readonly gtid: string }> {
  return eventually(async () => {
    const stuck = (await statuses(site)).filter(({ mysql }) => mysql.standstill !== null);
    const leader = stuck.find(({ raft }) => raft.role === 'leader');
    if (!leader?.mysql.standstill || stuck.length < site.nodes.length - 1) return null;
    return { leader: leader.node, gtid: leader.mysql.standstill.gtid };
  }, 'all replicas have stopped, and one of them leads');
}

/** A table that differs a second time would be repaired by a clone, so each fault has its own. */
async function createTable({ site, random }: Provocation<FaultSite>): Promise<string> {
  const table = `aimed.t${random.below(0, 1e9)}`;
  await runOnPrimary(site, [
    'CREATE DATABASE IF NOT EXISTS aimed',
    `CREATE TABLE ${table} (id INT PRIMARY KEY, n INT)`,
    `INSERT INTO ${table} VALUES (1, 1), (2, 10)`,
  ]);
  await untilSum(site, table, { before: [0], after: 11 });
  return table;
}

/** Until all data is compared after a decision, whichever node is the primary counts as right. */
async function isDecisionUncompared(site: FaultSite): Promise<boolean> {
  return (await statuses(site)).some(({ verification }) => verification?.retried?.tables === null);
}

async function changeUnnoticed(site: FaultSite, id: string, sql: string): Promise<void> {
  // The node is paused meanwhile, so a transaction that it has half sent may keep its locks.
  const statements = ['SET lock_wait_timeout = 2', sql];
  await eventually(async () => {
    const status = await site.status(id);
    return status && (await writeHidden(site.node(id), status, statements).then(() => true));
  }, `${id} has run ${sql}`);
}

/** Returns a function that waits until a transaction on that server waits for the row. */
async function lockSecondRow(
  { site, locks }: Provocation<FaultSite>,
  id: string,
  table: string,
): Promise<() => Promise<unknown>> {
  const reader = locks.use(await connectRoot(site.node(id)));
  await reader.query('BEGIN');
  await reader.query(`SELECT 1 FROM ${table} WHERE id = 2 FOR SHARE`);
  const sql = `SELECT 1 FROM performance_schema.data_locks
    WHERE CONCAT(object_schema, '.', object_name) = '${table}' AND lock_status = 'WAITING'`;
  const waiter = async () => (await reader.query<RowDataPacket[]>(sql))[0][0] ?? null;
  return () => eventually(waiter, `${id} has changed half of ${table}`);
}

async function untilSum(
  site: FaultSite,
  table: string,
  { before, after }: { readonly before: readonly number[]; readonly after: number },
): Promise<void> {
  await eventually(async () => {
    const sums = await sumsOf(site, table, [...before, after]);
    return sums.every((sum) => sum === after) || null;
  }, `${table} has the sum ${after} on all nodes`);
}

/** Reads each server directly. A sum that is not `allowed` fails the fault at once. */
function sumsOf(site: FaultSite, table: string, allowed: readonly number[]): Promise<number[]> {
  const sums = site.nodes.map(async (node) => {
    await using root = await connectRoot(node);
    const [[row]] = await root.query<RowDataPacket[]>(`SELECT SUM(n) AS total FROM ${table}`);
    const sum = Number(row?.['total']);
    ok(allowed.includes(sum), `${table} has the sum ${sum} on ${node.id}; allowed: ${allowed}`);
    return sum;
  });
  return Promise.all(sums);
}

function othersThan({ nodes }: FaultSite, ...ids: readonly string[]): readonly string[] {
  return nodes.map(({ id }) => id).filter((id) => !ids.includes(id));
}
