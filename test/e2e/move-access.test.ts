import { readFileSync } from 'node:fs';
import type { RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { askCluster, type RunningCommand, untilPrinted, Workplace } from '../support/adopting.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { runAt } from '../support/followed-source.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { sourcePassword as old } from '../support/source-server.ts';
import { StockMySql } from '../support/stock-mysql.ts';

// One move there and back, while accounts, settings and objects change on both sides.

type Side = 'source' | 'cluster';

const place = new Workplace();
const hasLibraries = !(await testInstallation()).version.startsWith('8.');
const users = ['rotated', 'revoked', 'dropped', 'locked', 'member', 'later', 'moved', 'kept'];
const returning = ['r_rotated', 'r_revoked', 'r_dropped', 'r_locked', 'r_member'];
let source: StockMySql;
let cluster: BinraftCluster;
let following: RunningCommand;

const library = (name: string): readonly string[] =>
  hasLibraries
    ? [`CREATE LIBRARY shop.${name} LANGUAGE JAVASCRIPT AS $$ export const a = 'ü;' $$`]
    : [];

beforeAll(async () => {
  const options = { character_set_server: 'utf8mb4', collation_server: 'utf8mb4_0900_ai_ci' };
  [source, cluster] = await Promise.all([
    StockMySql.start({ options: Object.entries(options).map((pair) => `--${pair.join('=')}`) }),
    BinraftCluster.start({
      basePort: basePortOf('import') + 30,
      nodeCount: 1,
      isPatient: true,
      settings: JSON.stringify({ mysql: { options } }),
    }),
  ]);
  const manual = readFileSync(new URL('../../docs/operating/move.md', import.meta.url), 'utf8');
  await runAt(
    source,
    "SET GLOBAL time_zone = '+09:00', GLOBAL sql_mode = 'NO_ENGINE_SUBSTITUTION'",
    ...['mover', ...users, ...returning].map(
      (user) => `CREATE USER ${user} IDENTIFIED BY '${old}'`,
    ),
    /^GRANT [^;]*/m.exec(manual)?.[0] ?? '',
    'CREATE DATABASE shop',
    'CREATE TABLE shop.pay (id INT PRIMARY KEY, at DATETIME DEFAULT NOW())',
    'CREATE TABLE shop.scratch (id INT PRIMARY KEY)',
    'CREATE TABLE shop.`__proto__` (`__proto__` INT PRIMARY KEY, `constructor` JSON)',
    'INSERT INTO shop.`__proto__` VALUES (1, \'{"__proto__": 1}\')',
    'CREATE PROCEDURE shop.report() DO 1',
    ...library('copied'),
    ...(hasLibraries ? ['GRANT EXECUTE ON LIBRARY shop.copied TO kept'] : []),
    'GRANT EXECUTE ON PROCEDURE shop.report TO kept',
    'CREATE ROLE reader',
    'GRANT SELECT ON shop.* TO reader',
    ...['member', 'r_member'].flatMap((user) => [
      `GRANT reader TO ${user}`,
      `SET DEFAULT ROLE reader TO ${user}`,
    ]),
    'GRANT ALL ON shop.* TO rotated, revoked, dropped, locked, moved, r_rotated, r_revoked, r_dropped, r_locked',
    'ALTER USER later ACCOUNT LOCK',
    'GRANT SELECT ON shop.pay TO later',
  );
});

afterAll(async () => {
  place[Symbol.dispose]();
  await source?.[Symbol.asyncDispose]();
  await cluster?.[Symbol.asyncDispose]();
});

const asking = (...args: string[]) => [...args, '--admin', String(cluster.node('n1').adminPort)];

async function follow(): Promise<void> {
  following = place.start(asking('import', `mover@127.0.0.1:${source.port}`, '--follow'));
  await untilPrinted(following, /Compared|Differences/);
}

async function inCluster(...statements: readonly string[]): Promise<RowDataPacket[]> {
  return (await Array.fromAsync(statements, (sql) => askCluster(cluster, sql))).at(-1) ?? [];
}

/** Gives `reads`, or MySQL's error number. */
async function outcome(side: Side, user: string, password = old, sql = 'TABLE shop.pay') {
  const port = side === 'source' ? source.port : cluster.node('n1').readWritePort;
  try {
    const session = await createConnection({ host: '127.0.0.1', port, user, password });
    await session.query(sql).finally(() => session.destroy());
    return 'reads';
  } catch (thrown) {
    return (thrown as { errno?: number }).errno;
  }
}

/** Rotates, revokes, drops, locks, and takes a role, for the accounts with this prefix. */
function takingAway(prefix: string): readonly string[] {
  return [
    `ALTER USER ${prefix}rotated IDENTIFIED BY 'new'`,
    `REVOKE SELECT ON shop.* FROM ${prefix}revoked`,
    `DROP USER ${prefix}dropped`,
    `ALTER USER ${prefix}locked ACCOUNT LOCK`,
    `REVOKE reader FROM ${prefix}member`,
  ];
}

async function expectTakenAway(side: Side, prefix: string): Promise<void> {
  const names = ['rotated', 'revoked', 'locked', 'member'].map((name) => prefix + name);
  expect(await Array.fromAsync(names, (name) => outcome(side, name))).toEqual([
    1045, 1142, 3118, 1142,
  ]);
  expect(await outcome(side, `${prefix}dropped`)).not.toBe('reads');
  expect(await outcome(side, `${prefix}rotated`, 'new')).toBe('reads');
  expect(await outcome(side, `${prefix}revoked`, old, 'DELETE FROM shop.scratch')).toBe('reads');
}

test('libraries and any names are copied and followed', async () => {
  await follow();
  expect(following.output).toContain(
    `definitions of ${hasLibraries ? '6 of 6' : '5 of 5'} objects`,
  );
  await runAt(
    source,
    ...library('followed'),
    ...(hasLibraries ? ["ALTER LIBRARY shop.followed COMMENT 'changed'"] : []),
    'INSERT INTO shop.`__proto__` VALUES (2, NULL)',
    'UPDATE shop.`__proto__` SET `__proto__` = 3 WHERE `__proto__` = 1',
  );
  expect(await place.run(asking('cutover', '--dry-run'))).toContain(
    `definitions of ${hasLibraries ? '7 of 7' : '5 of 5'} objects`,
  );
});

test('a source that is read-only for more than 20 seconds ends no move', async () => {
  await runAt(source, 'SET GLOBAL super_read_only = ON');
  await untilPrinted(following, /The source is read-only/);
  await runAt(
    source,
    'DO SLEEP(22)',
    'SET GLOBAL read_only = OFF',
    'INSERT INTO shop.pay (id) VALUES (1)',
  );
  await eventually(async () => (await inCluster('TABLE shop.pay'))[0] ?? null, 'the write arrives');
  expect(await outcome('cluster', 'rotated')).toBe(3118);
});

test('a followed TRUNCATE or DROP does not remove what somebody else has written', async () => {
  await inCluster('INSERT INTO shop.scratch VALUES (7)');
  await runAt(source, 'RENAME TABLE shop.scratch TO shop.old', 'TRUNCATE shop.old');
  expect(await following.ended).toBe(1);
  expect(following.output).toMatch(/TRUNCATE on table shop.old, and another session has written/);
  await expect(follow()).rejects.toThrow('another session has written');
  expect(await inCluster('TABLE shop.old')).toEqual([{ id: 7 }]);

  await inCluster('TRUNCATE shop.old');
  await runAt(source, 'DROP TABLE shop.old', 'CREATE TABLE shop.scratch (id INT PRIMARY KEY)');
  await follow();
  expect(following.output).toMatch(/resumes.*Compared/s);
});

test('a setting that changes results refuses the cutover if it cannot be taken over', async () => {
  await runAt(source, 'SET GLOBAL div_precision_increment = 8');
  const refused = await place.run(asking('cutover'), 1);
  expect(refused).toMatch(/CUTOVER_REFUSED.*--ignore-settings div_precision_increment$/m);
  expect(refused).not.toContain('stopping writes');
  await place.run(asking('cutover', '--dry-run', '--ignore-settings', 'div_precision_increment'));
  await runAt(source, 'SET GLOBAL div_precision_increment = DEFAULT');

  await inCluster('CREATE DATABASE other', 'CREATE TABLE other.t (id INT PRIMARY KEY)');
  expect(await place.run(asking('cutover'), 1)).toContain(
    "SET GLOBAL time_zone = '+09:00', which also affects the users of other",
  );
  await inCluster('DROP DATABASE other');
});

test("a cutover brings accounts and settings up to date, and leaves the cluster's own alone", async () => {
  await inCluster(
    "RENAME USER moved TO moved@'127.%'",
    "CREATE USER own IDENTIFIED BY 'own'",
    'GRANT reader TO own',
  );
  await runAt(
    source,
    ...takingAway(''),
    'GRANT INSERT ON shop.pay TO reader',
    "ALTER USER moved IDENTIFIED BY 'new'",
    'ALTER USER later ACCOUNT UNLOCK',
    `CREATE USER own, newcomer IDENTIFIED BY '${old}'`,
    'GRANT SELECT (id, at) ON shop.pay TO newcomer',
    'CREATE DEFINER = newcomer VIEW shop.seen AS SELECT id FROM shop.pay',
    'DROP PROCEDURE shop.report',
    'CREATE PROCEDURE shop.report() DO 2',
    'GRANT EXECUTE ON PROCEDURE shop.report TO kept',
  );

  await place.run(asking('cutover'));

  expect(await following.ended, following.output).toBe(0);
  await expectTakenAway('cluster', '');
  expect([
    await outcome('cluster', 'moved'),
    await outcome('cluster', 'moved', 'new'),
    await outcome('cluster', 'later'),
    await outcome('cluster', 'newcomer'),
    await outcome('cluster', 'kept', old, 'CALL shop.report()'),
    await outcome('cluster', 'own', 'own', 'SET ROLE reader'),
  ]).toEqual([1045, 'reads', 'reads', 'reads', 'reads', 'reads']);
  expect(await inCluster('SHOW CREATE VIEW shop.seen')).toMatchObject([
    { 'Create View': expect.stringContaining('`newcomer`') },
  ]);
  const settings = 'SELECT CAST(FROM_UNIXTIME(0) AS CHAR) AS at, @@GLOBAL.sql_mode AS mode';
  expect(await inCluster(settings)).toEqual(await runAt(source, settings));
});

test('the way back refuses until the source has lost the access that was taken away since', async () => {
  await inCluster(...takingAway('r_'));
  expect(await place.run(asking('cutover', '--back', '--dry-run'))).toContain(
    'DROP USER `r_dropped`',
  );
  expect(await outcome('source', 'r_dropped')).toBe('reads');

  // The manual's account can change accounts, but cannot revoke what it may not grant.
  const refused = await place.run(asking('cutover', '--back'), 1);
  const [, byHand = ''] = /There, run (.*); and try again/.exec(refused) ?? [];
  expect(byHand, refused).toMatch(/= 0; REVOKE `reader`[^;]*; REVOKE SELECT [^;]*; SET GLOBAL/);
  expect(await runAt(source, 'SELECT @@super_read_only AS fenced')).toEqual([{ fenced: 1 }]);
  await runAt(source, ...byHand.split('; '));
  await place.run(asking('cutover', '--back'));

  await expectTakenAway('source', 'r_');
  expect(await outcome('source', 'moved', 'new')).toBe('reads');
});
