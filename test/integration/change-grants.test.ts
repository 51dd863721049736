import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { silentLogger } from '../../base/logger.ts';
import { ConsumerLogins } from '../../mysql-bridge/consumers/consumer-logins.ts';
import { readAccess } from '../../mysql-bridge/consumers/read-access.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import type { ConsumerRequest } from '../../node/changes/change-stream.ts';
import { parseEvent } from '../node/changes/change-event.ts';
import { plainStream } from '../node/changes/plain-stream.ts';
import { startReviewedPair } from './reviewed-pair.ts';
import { clock, replicationAccount, scalar } from './source-support.ts';

// An account reads no change from before its grant. The log is that of a real intake and review.

const create = `CREATE USER IF NOT EXISTS reader IDENTIFIED BY 'secret';
  GRANT REPLICATION CLIENT ON *.* TO reader`;
const grant = 'GRANT SELECT ON shop.t TO reader';
const revoke = 'REVOKE SELECT ON shop.t FROM reader';
const toRole = 'GRANT SELECT ON shop.t TO inner_role';
const nest = 'GRANT inner_role TO outer_role';
const giveRole = 'grant outer_role to reader; SET DEFAULT ROLE ALL TO reader';
const global = 'GRANT SELECT ON *.* TO reader';
const denied = 'CHANGES_ACCESS_DENIED';
let pair: Awaited<ReturnType<typeof startReviewedPair>>;
let root: SqlConnection;

beforeAll(async () => {
  pair = await startReviewedPair();
  root = pair.connect();
  await run(`CREATE DATABASE shop; CREATE DATABASE pay;
    CREATE TABLE shop.t (n INT); CREATE TABLE shop.u (n INT)`);
});

afterAll(async () => {
  root?.close();
  await pair?.close();
});

beforeEach(() =>
  run(`SET GLOBAL mandatory_roles = ''; DROP USER IF EXISTS reader, other, inner_role, outer_role;
    CREATE ROLE other, inner_role, outer_role; ${create}`),
);

test.each([
  ['', grant],
  ['', 'GRANT ALL ON shop.* TO other, reader'],
  ['', global],
  ['GRANT SELECT (n) ON shop.t TO reader', 'GRANT SELECT, SELECT (n) ON shop.t TO reader'],
  [`${global}; REVOKE SELECT ON shop.* FROM reader`, 'GRANT SELECT ON shop.* TO reader'],
  [`${global}; REVOKE SELECT ON shop.* FROM reader`, global],
  [`${nest}; ${giveRole}`, toRole],
  [`${toRole}; ${giveRole}`, nest],
  [`${toRole}; ${giveRole}`, `/* binraft adds nothing */ ${nest}`],
  [`${toRole}; ${nest}`, giveRole],
])('after "%s", an account gets the changes from "%s" on', async (before, granting) => {
  const cursor = await changesAround(before, granting);
  expect(await read({ cursor, tables: ['shop.t'] })).toBe(denied);
  expect(await read({ cursor, tables: ['shop.t'], keepsGoing: true })).toEqual([2]);
  expect(await read({ cursor, tables: ['shop'] })).toEqual([2]);
});

test.each([
  [grant, `${revoke}; ${grant}`],
  [grant, `DROP USER reader; ${create}; ${grant}`],
  [
    'GRANT SELECT ON shop.t TO other',
    `DROP USER reader; RENAME USER other TO reader;
    ALTER USER reader IDENTIFIED BY 'secret' ACCOUNT UNLOCK; ${create}`,
  ],
  [
    `${toRole}; GRANT REPLICATION CLIENT ON *.* TO inner_role; DROP USER reader`,
    "CREATE USER reader IDENTIFIED BY 'secret' DEFAULT ROLE inner_role; DROP USER other",
  ],
  [
    '',
    `INSERT INTO mysql.db (Host, Db, User, Select_priv) VALUES ('%', 'shop', 'reader', 'Y');
    FLUSH PRIVILEGES`,
  ],
])('after "%s" and "%s", the stream of a schema does not skip changes silently', async (...sql) => {
  const cursor = await changesAround(...sql);
  expect(await read({ cursor, tables: ['shop'] })).toBe(denied);
  expect(await read({ cursor, keepsGoing: true })).toEqual([2]);
});

test.each([
  [grant, `${create}; ${grant}; GRANT SELECT ON shop.t TO other, reader; FLUSH PRIVILEGES`],
  [grant, 'GRANT SELECT ON shop.* TO reader; GRANT SELECT ON shop.u TO reader'],
  [grant, `${toRole}; ${nest}; ${giveRole}`],
  [`${grant}; GRANT SELECT ON shop.u TO reader`, 'REVOKE SELECT ON shop.u FROM reader'],
  [`${toRole}; ${nest}; ${giveRole}`, `${create}; ${toRole}; ${nest}; ${giveRole}`],
  [`${toRole}; ${nest}; ${giveRole}`, 'CREATE ROLE IF NOT EXISTS inner_role, outer_role'],
  [
    `${global}; REVOKE SELECT ON pay.* FROM reader`,
    `${global}; REVOKE SELECT ON pay.* FROM reader`,
  ],
  [grant, "ALTER USER reader IDENTIFIED BY 'secret'; GRANT INSERT ON shop.* TO reader"],
])('an account with "%s" misses nothing through "%s"', async (...sql) => {
  expect(await read({ cursor: await changesAround(...sql), tables: ['shop.t'] })).toEqual([1, 2]);
});

test('a mandatory role counts from when the server has that option', async () => {
  // The replica would refuse the default role. Commit times are in whole milliseconds.
  const option = `SET GLOBAL mandatory_roles = '\`inner_role\`@\`%\`';
    SET sql_log_bin = 0; SET DEFAULT ROLE inner_role TO reader; SET sql_log_bin = 1; DO SLEEP(0.002)`;
  const cursor = await changesAround(toRole, option);
  expect(await read({ cursor, tables: ['shop'] })).toBe(denied);
  expect(await read({ cursor, keepsGoing: true })).toEqual([2]);
});

test('neither a dropped column nor a table that had the name before is shown', async () => {
  const cursor = await now();
  await run(`CREATE TABLE shop.v (n INT, secret INT DEFAULT 42); INSERT INTO shop.v (n) VALUES (1);
    ALTER TABLE shop.v DROP secret; RENAME TABLE shop.v TO shop.w, shop.u TO shop.v;
    GRANT SELECT ON shop.v TO reader; INSERT INTO shop.v VALUES (2)`);
  expect(await read({ cursor })).toEqual([2]);
  await run('RENAME TABLE shop.v TO shop.u');
});

test('a cursor cannot leave the grant out', async () => {
  const start = GtidSet.parse(await now());
  await run('INSERT INTO shop.t VALUES (1)');
  const secret = GtidSet.parse(await now()).subtract(start);
  await run(grant);
  const cursor = GtidSet.parse(await now())
    .subtract(secret)
    .toString();
  expect(await read({ cursor })).toBe('CHANGES_BAD_REQUEST');
});

test('a replica applies the statements with their comments', async () => {
  const result = await pair.run([
    "CREATE USER tls REQUIRE SUBJECT '/CN=it''s'",
    'GRANT REPLICATION CLIENT ON *.* TO tls',
    "CREATE USER IF NOT EXISTS tls, jürgen REQUIRE SUBJECT '/CN=it''s'",
    'GRANT SELECT, SELECT (n) ON shop.t TO tls',
    '/*!80000 GRANT inner_role TO tls */ -- note',
  ]);
  expect(result).toMatchObject({ retried: [], stopped: [], mismatch: null });
  expect(pair.takeRejections()).toEqual([]);
});

async function run(sql: string): Promise<void> {
  if (sql !== '') await pair.onPrimary.query(sql);
}

function now(): Promise<string> {
  return scalar(pair.onPrimary, 'SELECT @@gtid_executed');
}

/** Inserts 1 before the second statements, and 2 after them. Returns the cursor before 1. */
async function changesAround(first: string, second: string): Promise<string> {
  await run(first);
  const cursor = await now();
  await run(`INSERT INTO shop.t VALUES (1); ${second}; INSERT INTO shop.t VALUES (2)`);
  return cursor;
}

/** The values and statements that the account gets, or the code with which its stream ends. */
async function read(request: Partial<ConsumerRequest>): Promise<unknown> {
  const logins = new ConsumerLogins({
    primaryFor: () => ({ kind: 'tcp', host: '127.0.0.1', port: pair.primary.server.port }),
    readAccess: (identity) => readAccess(root, identity),
    isFileValid: () => Promise.resolve(false),
    reservedUsers: [],
    clock,
    logger: silentLogger,
  });
  const origin = { address: '127.0.0.1', port: 1 };
  const caller = { user: 'reader', password: 'secret', origin, tls: null };
  const verdict = await logins.check(caller, 'grpc');
  if (verdict.kind !== 'admitted') expect.unreachable(verdict.reason);
  const { scope, rights = expect.unreachable() } = verdict.access;
  const port = { kind: 'tcp', host: '127.0.0.1', port: pair.source.port } as const;
  const stream = plainStream(pair.primary, request, {
    binlog: { account: replicationAccount, endpoints: () => Promise.resolve([port]) },
    scope,
    reader: { rights, confirm: () => expect.unreachable() },
  });
  return await Array.fromAsync(stream).then(
    (batches) =>
      batches
        .flatMap(({ lines }) => String(lines).split('\n').slice(0, -1).map(parseEvent))
        .map(({ after, ddl }) => ddl ?? after?.['n']),
    (thrown) => (thrown.retryable === false ? thrown.code : thrown.message),
  );
}
