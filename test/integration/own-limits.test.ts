import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { silentLogger } from '../../base/logger.ts';
import { LimitsManager } from '../../mysql-bridge/server-state/settings/limits-manager.ts';
import { eventually } from '../support/eventually.ts';
import { startReviewedPair } from './reviewed-pair.ts';
import { scalar } from './source-support.ts';

// An account cannot keep a change of its own limits, whoever runs it, and even in a failover.

const reports = { user: 'reports', password: 'p' };
const limited = '{"running": 3}';
let pair: Awaited<ReturnType<typeof startReviewedPair>>;

beforeAll(async () => {
  pair = await startReviewedPair();
  await pair.onPrimary.query(
    `CREATE DATABASE shop; CREATE USER reports; GRANT ALL ON shop.* TO reports`,
  );
});
afterAll(() => pair.close());
beforeEach(async () => {
  pair.limits.areLeft = false;
  pair.takeVerdicts();
  await pair.onPrimary.query(
    `ALTER USER reports ATTRIBUTE '{"binraft": null}'; ${change(limited)}`,
  );
});

function change(value: string, password = 'p'): string {
  return `ALTER USER reports IDENTIFIED BY '${password}' ATTRIBUTE '{"binraft": ${value}}'`;
}

function limits(server = pair.onPrimary): Promise<string> {
  const sql =
    "SELECT User_attributes->>'$.metadata.binraft' FROM mysql.user WHERE User = 'reports'";
  return scalar(server, sql);
}

async function untilRestored(): Promise<void> {
  await eventually(async () => (await limits()) === limited || null, 'the limits are restored');
}

async function asReports(sql: string): Promise<void> {
  const session = (await pair.session(reports)).on('error', () => undefined);
  // The node ends the session, perhaps before it is answered.
  await session.query(sql).catch(() => undefined);
  session.destroy();
}

function asNewPrimary(): Promise<void> {
  const parts = { connect: pair.connect, log: pair.source.raft, logger: silentLogger };
  return new LimitsManager(parts).restoreOwed();
}

test.each([
  change('null'),
  change('7'),
  change('{"running": 99, "waitMs": 1}'),
  change('null', ''),
  [98, 99, 100].map((running) => change(`{"running": ${running}}`)).join(';'),
])('the limits come back on all servers after the account has run: %s', async (sql) => {
  await asReports(sql);

  expect(pair.takeVerdicts()).toContainEqual(expect.objectContaining({ kind: 'complete' }));
  await untilRestored();
  await eventually(async () => {
    await pair.run([]);
    return (await limits(pair.onReplica)) === limited || null;
  }, 'the replica has them');
});

test('the limits come back after an administrator has called a procedure of the account', async () => {
  await asReports(`CREATE PROCEDURE shop.lift() ${change('null')}`);
  const administrator = (await pair.session()).on('error', () => undefined);

  await administrator.query('CALL shop.lift()').catch(() => undefined);

  await untilRestored();
  expect(pair.takeVerdicts()).toMatchObject([{ kind: 'complete' }]);
  administrator.destroy();
});

test('a new primary restores the limits that the former one had no time for', async () => {
  pair.limits.areLeft = true;
  await asReports(`${change('null')}; ${change('{"running": 99}')}`);
  expect(await limits()).toBe('{"running": 99}');

  await asNewPrimary();

  expect(await limits()).toBe(limited);
});

test("a new primary keeps an administrator's later change", async () => {
  await asReports(change('null'));
  await untilRestored();
  await pair.onPrimary.query(change('{"running": 5}'));

  await asNewPrimary();

  expect(await limits()).toBe('{"running": 5}');
});
