import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Connection } from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { connectRoot } from '../support/root-connection.ts';

// The faults of docs/known-issues.md that need a cluster. Each test asserts the correct result, and
// is expected to fail. Its SQL runs in a hook, so that an error there cannot pass for that failure.

let cluster: BinraftCluster;
let administrator: Connection;

async function logIn(user: string, password: string): Promise<Connection> {
  const place = { host: '127.0.0.1', port: cluster.node('n1').readWritePort };
  const session = await createConnection({ ...place, user, password, multipleStatements: true });
  return session.on('error', () => undefined);
}

/** The first value that these statements select. */
async function firstValue(session: Connection, sql: string): Promise<unknown> {
  const [results] = await session.query({ sql, rowsAsArray: true });
  return [results].flat(3).find((value) => value === null || typeof value !== 'object');
}

beforeAll(async () => {
  const basePort = basePortOf('session-moves') + 20;
  cluster = await BinraftCluster.start({ basePort, isPatient: true });
  const password = readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim();
  administrator = await logIn('administrator', password);
  await administrator.query(`CREATE DATABASE shop; USE shop; CREATE TABLE t (id SERIAL);
    CREATE PROCEDURE counted() BEGIN IF FALSE THEN DELETE FROM t; END IF; SELECT ROW_COUNT(); END;
    CREATE FUNCTION seed() RETURNS INT NO SQL BEGIN SET rand_seed1 = 1, rand_seed2 = 2; RETURN 0; END;
    CREATE USER clerk IDENTIFIED BY 'p'; GRANT ALL ON shop.* TO clerk`);
});

afterAll(async () => {
  administrator?.destroy();
  await cluster?.[Symbol.asyncDispose]();
});

describe('a procedure of a limited account that another account calls', () => {
  let limit: unknown;
  beforeAll(async () => {
    await administrator.query(`CREATE USER reports IDENTIFIED BY 'p'
      ATTRIBUTE '{"binraft": {"running": 3}}'; GRANT ALL ON shop.* TO reports`);
    const lift = `ALTER USER reports IDENTIFIED BY 'p' ATTRIBUTE '{"binraft": null}'`;
    await using reports = await logIn('reports', 'p');
    await reports.query(`CREATE PROCEDURE shop.lift() BEGIN
      SET @s = CONVERT(0x${Buffer.from(lift).toString('hex')} USING utf8mb4);
      PREPARE s FROM @s; EXECUTE s; DEALLOCATE PREPARE s; END`);
    await administrator.query('CALL lift()');
    const sql = `SELECT attribute->>'$.binraft.running' FROM information_schema.user_attributes
      WHERE user = 'reports'`;
    limit = await firstValue(administrator, sql);
    const restored = eventually(() => firstValue(administrator, sql), 'it is restored', 5000);
    limit = await restored.catch(() => limit);
  });

  test.fails('leaves the limits in place', () => expect(limit).toBe('3'));
});

describe.for([
  {
    state: 'ROW_COUNT() for a procedure that skips a write',
    before: ['INSERT INTO t VALUES (), ()'],
    read: 'CALL counted()',
  },
  {
    state: 'the seed that a function has set while no variable is tracked',
    before: ["SET session_track_system_variables = ''", 'DO seed()'],
    read: 'SELECT RAND()',
  },
])('a session in switchover %$', ({ state, before, read }) => {
  let unmoved: unknown;
  let moved: unknown;
  beforeAll(async () => {
    await using session = await logIn('clerk', 'p');
    for (const sql of ['USE shop', ...before]) await session.query(sql);
    unmoved = await firstValue(session, read);
    for (const sql of before) await session.query(sql);
    expect(await cluster.transfer(null)).toMatchObject({ outcome: 'handed-over' });
    moved = await firstValue(session, read);
  });

  test.fails(`keeps ${state}`, () => expect(moved).toBe(unmoved));
});

describe('a session with SESSION_VARIABLES_ADMIN that its pool resets before a switchover', () => {
  let moved: unknown;
  beforeAll(async () => {
    {
      await using root = await connectRoot(cluster.node((await cluster.leader()).node));
      await root.query('GRANT SESSION_VARIABLES_ADMIN ON *.* TO clerk');
    }
    // Behind this many idle sessions, a move begins only after the former primary has the settings
    // of a replica.
    await using crowd = new AsyncDisposableStack();
    for (let count = 0; count < 800; count += 1) crowd.use(await logIn('clerk', 'p'));
    await using session = await logIn('clerk', 'p');
    expect(await firstValue(session, 'SELECT @@innodb_strict_mode')).toBe(1);
    await session.reset();
    expect(await cluster.transfer(null)).toMatchObject({ outcome: 'handed-over' });
    moved = await firstValue(session, 'SELECT @@innodb_strict_mode');
  });

  test.fails('keeps innodb_strict_mode', () => expect(moved).toBe(1));
});
