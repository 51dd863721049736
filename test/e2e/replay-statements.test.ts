import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { statementCases } from '../support/logged-statement-cases.ts';
import { runCommand } from '../support/run-command.ts';

// Goal: statements that MySQL logs wrongly leave all nodes equal, without a stop or a reseed.
// Method: one cluster runs all cases. After each case the nodes must have verified it, and still
// run the mysqld processes that they had before, which a repair would have replaced.

let cluster: BinraftCluster;
let schemas = 0;

beforeAll(async () => {
  cluster = await BinraftCluster.start({
    basePort: basePortOf('replay-statements'),
    isPatient: true,
  });
});
afterAll(() => cluster?.[Symbol.asyncDispose]());

test.each(statementCases)('$name', async ({ charset, sql }) => {
  const before = await verifiedServers();
  await using session = await sessionInNewSchema(charset);

  for (const written of sql) {
    const text = written.replaceAll('#', `s${schemas}`);
    if (text.startsWith('prepared:')) await session.execute(text.slice('prepared:'.length));
    else await session.query(text);
  }

  expect(await verifiedServers()).toEqual(before);
});

test('the copy of a temporary table has the definition that LIKE gives', async () => {
  const before = await verifiedServers();
  await using session = await sessionInNewSchema();
  await session.query(`CREATE TEMPORARY TABLE tmp (id INT AUTO_INCREMENT PRIMARY KEY,
    v VARCHAR(30000) DEFAULT 'ö\\\\' COMMENT 'why?', u TEXT CHARSET utf8mb4, g INT AS (LENGTH(v)),
    CONSTRAINT short CHECK (g < 9), KEY (v(3000))) CHARSET latin1 AUTO_INCREMENT 7 COMMENT 'ü'`);
  const shown = async (): Promise<string> => {
    const [[row]] = await session.query<RowDataPacket[]>('SHOW CREATE TABLE t');
    return String(row?.['Create Table']).replace('TEMPORARY ', '');
  };

  await session.query('CREATE TABLE t LIKE tmp');

  const copy = await shown();
  await session.query('CREATE TEMPORARY TABLE t LIKE tmp');
  expect(copy).toBe(await shown());
  await expect(session.query('CREATE TABLE t LIKE tmp')).rejects.toMatchObject({ errno: 1050 });
  expect(await verifiedServers()).toEqual(before);
});

const ordinaryStatements: readonly string[] = [
  "ALTER USER USER() IDENTIFIED BY ''",
  "ALTER USER CURRENT_USER IDENTIFIED BY '' REPLACE 'p'",
  `SET @s = CONCAT('ALTER USER USER() IDENTIFIED', " BY ''"); PREPARE s FROM @s; EXECUTE s`,
  'ALTER USER CURRENT_USER() DEFAULT ROLE ALL',
  "SET PASSWORD = ''; SET PASSWORD TO RANDOM; ALTER USER USER() IDENTIFIED BY ''",
  `SET sql_mode = NO_BACKSLASH_ESCAPES; ALTER USER #ü IDENTIFIED BY 'q' ATTRIBUTE '{"a": "''\\\\😀"}'`,
  "SET NAMES latin1; ALTER USER CURRENT_USER IDENTIFIED BY 'q' COMMENT 'ü'",
  'GRANT SELECT, SELECT (id) ON #.t TO #ü',
  'SET ROLE ALL; CREATE PROCEDURE #.p() DO 1',
];

test('the account statements of ordinary users cause no reseed', async () => {
  const before = await verifiedServers();
  const port = (await cluster.leader()).ports.readWrite;
  const named = (text: string): string => text.replaceAll('#', `s${schemas}`);

  for (const sql of ordinaryStatements) {
    await using administrator = await sessionInNewSchema();
    for (const statement of [
      'CREATE TABLE t (id INT PRIMARY KEY)',
      "CREATE USER #ü IDENTIFIED BY 'p' PASSWORD HISTORY 2",
      'GRANT SELECT ON #.* TO #ü WITH GRANT OPTION',
      'CREATE ROLE #role',
      'GRANT ALL ON #.* TO #role',
      'GRANT #role TO #ü',
    ])
      await administrator.query(named(statement));
    const login = { host: '127.0.0.1', port, user: named('#ü'), password: 'p' };
    await using own = await createConnection({ ...login, multipleStatements: true });
    await own.query(named(sql));
  }

  expect(await verifiedServers()).toEqual(before);
});

test('binraft check finds all nodes equal afterwards', async () => {
  const checked = await runCommand(['check', '--admin', String(cluster.nodes[0]?.adminPort)]);

  expect(checked.status, checked.output).toBe(0);
});

async function sessionInNewSchema(charset = 'utf8mb4'): Promise<Connection> {
  const user = 'administrator';
  const password = readFileSync(join(cluster.directory, `${user}.password`), 'utf8').trim();
  const port = (await cluster.leader()).ports.readWrite;
  const session = await createConnection({ host: '127.0.0.1', port, user, password, charset });
  schemas += 1;
  await session.query(`CREATE DATABASE s${schemas} CHARSET utf8mb4`);
  await session.query(`USE s${schemas}`);
  return session;
}

/** The process ids of the servers, once all statements are verified. */
async function verifiedServers(): Promise<readonly (number | null)[]> {
  return await eventually(async () => {
    const statuses = await cluster.settled();
    return statuses.every(isVerified) ? statuses.map(({ mysql }) => mysql.pid) : null;
  }, 'all statements are verified');
}

function isVerified({ raft, verification }: NodeStatus): boolean {
  return verification?.reseed === null && verification.verifiedIndex >= raft.commitIndex;
}
