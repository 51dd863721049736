import * as fc from 'fast-check';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { listAccounts } from '../../mysql-bridge/consistency/compare/account-list.ts';
import { type Mentions, noMentions } from '../../mysql-bridge/consistency/compare/core/mentions.ts';
import {
  definitionSettingsSql,
  readDefinitions,
} from '../../mysql-bridge/consistency/compare/definitions.ts';
import type { SqlAsk } from '../../mysql-bridge/consistency/compare/table-shape.ts';
import { mayLookDifferent } from '../../mysql-bridge/consistency/verify/statement-causes.ts';
import { mergeRuns, StatementLog } from '../../mysql-bridge/consistency/verify/statement-log.ts';
import { grantTables } from '../../mysql-bridge/formats/sql/grant-tables.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { readAllowedSenders } from '../../mysql-bridge/server-state/settings/request-senders.ts';
import { mustReach } from '../support/must-reach.ts';
import type { TestMySql } from '../support/mysql-server.ts';
import { type AccountStatement, accountStatement, author } from './account-statements.ts';
import { clock, scalar, startPrimary, startSource, type TestSource } from './source-support.ts';

// Holds the choice of accounts that are compared after a statement to a real server and its binlog.

const { signal } = new AbortController();
let mysql: TestMySql;
let source: TestSource;
let root: Connection;
let session: Connection;
/** Its read view stands for a replica on which the statement has had no effect. */
let unchanged: Connection;

beforeAll(async () => {
  mysql = await startPrimary(1);
  source = await startSource(mysql);
  [root, unchanged] = [await mysql.connect(), await mysql.connect()];
  await root.query(`${definitionSettingsSql};
    SET GLOBAL sync_binlog = 0, innodb_flush_log_at_trx_commit = 2;
    CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY);
    CREATE USER ${author}; GRANT ALL ON *.* TO ${author} WITH GRANT OPTION;
    REVOKE EXECUTE, ALTER ROUTINE ON *.* FROM ${author};
    INSERT INTO mysql.proxies_priv (Host, User, With_grant) VALUES ('%', '${author}', 1);
    FLUSH PRIVILEGES; SET GLOBAL mandatory_roles = 'anna@db.example.com'`);
  session = await createConnection({ socketPath: mysql.server.socketPath, user: author });
  await source.append(mysql);
});

afterAll(async () => {
  session?.destroy();
  await source?.[Symbol.asyncDispose]();
  await mysql?.[Symbol.asyncDispose]();
});

function askOn(connection: Connection): SqlAsk {
  return async (sql) => (await connection.query<RowDataPacket[]>(sql))[0];
}

/** What the statements that were logged since the last call mention. */
async function newMentions(): Promise<Mentions> {
  const statements = new StatementLog({ log: source.raft, clock }, source.raft.status.commitIndex);
  await source.append(mysql);
  await statements.readUpTo(source.raft.status.commitIndex, signal);
  await root.query('FLUSH LOCAL BINARY LOGS');
  return mergeRuns(statements.runs)?.scope.definitions ?? noMentions;
}

/** The rows of each account in all grant tables, and what the server shows of it. */
async function accountStates(): Promise<ReadonlyMap<string, string>> {
  const shown = await readDefinitions(askOn(root), [], { ...noMentions, hasAccounts: true });
  const states = new Map(shown.map(({ name, digest }) => [name, String(digest)]));
  for (const [table, nameSql] of grantTables) {
    for (const row of await askOn(root)(`SELECT ${nameSql} AS owner, t.* FROM mysql.${table} t`)) {
      const state = states.get(String(row['owner']));
      if (state !== undefined) states.set(String(row['owner']), state + JSON.stringify(row));
    }
  }
  return states;
}

async function observe(work: () => Promise<unknown>) {
  const before = await accountStates();
  await unchanged.query('START TRANSACTION WITH CONSISTENT SNAPSHOT');
  const [{ status }] = await Promise.allSettled([work()]);
  const { hasAccounts, accounts } = await newMentions();
  const after = await accountStates();
  const lists = [unchanged, root].map((one) => listAccounts(askOn(one), accounts));
  const listed = (await Promise.all(lists)).flat();
  await unchanged.query('COMMIT');
  const names = [...new Set([...before.keys(), ...after.keys()])];
  return {
    changed: names.filter((name) => before.get(name) !== after.get(name)),
    compared: hasAccounts ? [...new Set(listed.map(({ user, host }) => `${user}@${host}`))] : [],
    accounts,
    hasFailed: status === 'rejected',
  };
}

test('every account that a generated statement changes is compared', async () => {
  const reach = mustReach({ 'named accounts': 100, 'other accounts': 5, 'all accounts': 10 });
  const numRuns = Number(process.env['ACCOUNT_STATEMENTS'] ?? 1000);
  const seed = fc.readConfigureGlobal().seed ?? 1;
  const statements = await fc.sample<AccountStatement>(accountStatement, {
    numRuns,
    seed,
    plugins: [fc.unbiased()],
  });
  for (const { sql, sqlMode, characterSet } of statements) {
    await session.query(`SET NAMES ${characterSet}, sql_mode = '${sqlMode}'`);
    // A statement about the author must not leave it without its privileges.
    if (/^(?:DROP|RENAME|REVOKE|\/).*CURRENT_USER/s.test(sql)) continue;
    const { changed, compared, accounts, hasFailed } = await observe(() => session.query(sql));
    // A statement that fails is not logged, and so is never verified.
    if (hasFailed) continue;
    expect(compared, `${characterSet} ${sqlMode} ${sql}`).toEqual(expect.arrayContaining(changed));
    const isNamed = (name: string): boolean =>
      accounts?.users.includes(name.slice(0, name.lastIndexOf('@'))) === true;
    if (changed.length === 0) continue;
    if (accounts === undefined) reach('all accounts');
    else reach(changed.every(isNamed) ? 'named accounts' : 'other accounts');
  }
});

test.for([
  ['CREATE USER `bÄr`', "SET character_set_client = swe7; DROP USER 'b[r'"],
  ['CREATE USER padded', `DROP USER '${' '.repeat(300)}padded'`],
  ['CREATE USER `smile?`', "DROP USER 'smile😀'"],
  ['CREATE USER lent, lender; GRANT lent TO lender', 'DROP USER lent'],
  [
    'CREATE USER written',
    "UPDATE mysql.user SET Select_priv = 'Y' WHERE User = 'written'; FLUSH PRIVILEGES",
  ],
  [
    'CREATE DATABASE gone; CREATE PROCEDURE gone.p() DO 1; CREATE USER caller; GRANT EXECUTE ON PROCEDURE gone.p TO caller',
    'DROP DATABASE gone',
  ],
] as const)('after %s, the accounts that change by %s are compared', async ([setUp, sql]) => {
  await observe(() => root.query(setUp));
  const { changed, compared } = await observe(async () => (await mysql.connect()).query(sql));
  expect(compared).toEqual(expect.arrayContaining(changed));
});

test('after one FLUSH PRIVILEGES, accounts look the same during and after any further one', async () => {
  await root.query(`CREATE ROLE steady_role; CREATE USER steady DEFAULT ROLE steady_role;
    GRANT SELECT (id), INSERT ON shop.t TO steady; GRANT SELECT ON shop.* TO steady;
    GRANT BACKUP_ADMIN ON *.* TO steady`);
  await session.query('GRANT PROXY ON steady_role TO steady');
  await root.query('FLUSH PRIVILEGES');
  const shown = () => readDefinitions(askOn(root), [], { ...noMentions, hasAccounts: true });
  const before = await shown();
  const flusher = await mysql.connect();
  let isFlushing = true;
  const flush = async () => {
    for (let count = 0; count < 200; count += 1) await flusher.query('FLUSH LOCAL PRIVILEGES');
    isFlushing = false;
  };
  const read = async () => {
    while (isFlushing) expect(await shown()).toEqual(before);
  };
  await Promise.all([flush(), read()]).finally(() => {
    isFlushing = false;
  });

  expect(before.find(({ name }) => name === 'steady@%')?.digest).toEqual(expect.any(String));
  expect(await shown()).toEqual(before);
});

test('a FLUSH PRIVILEGES postpones an account only if it may load rows that root has written', async () => {
  await root.query('CREATE USER toggled');
  await newMentions();
  const statements = new StatementLog({ log: source.raft, clock }, source.raft.status.commitIndex);
  await root.query(`FLUSH PRIVILEGES; INSERT INTO shop.t VALUES (1); FLUSH PRIVILEGES;
    UPDATE mysql.user SET Select_priv = 'Y' WHERE User = 'toggled'; INSERT INTO shop.t VALUES (2);
    FLUSH PRIVILEGES; FLUSH PRIVILEGES`);
  await source.append(mysql);
  await statements.readUpTo(source.raft.status.commitIndex, signal);

  const postpones = statements.runs.map((run) => mayLookDifferent([run], 'toggled@%'));
  // Nothing is known about the writes before the first one.
  expect(postpones).toEqual([true, false, true, false]);
});

test('the creator of a routine is compared although MySQL stores its name wrongly', async () => {
  await root.query('CREATE USER jörg; GRANT ALL ON *.* TO jörg; REVOKE EXECUTE ON *.* FROM jörg');
  await newMentions();
  await using own = await createConnection({ socketPath: mysql.server.socketPath, user: 'jörg' });

  const { changed, compared } = await observe(() =>
    own.query(`CREATE DEFINER = ${author} PROCEDURE shop.refund() DO 1`),
  );

  expect(changed).toEqual(['jörg@%']);
  expect(compared).toContain('jörg@%');
});

test('requests to the node are allowed by a privilege, a role, a proxy or a mandatory role', async () => {
  await root.query(`CREATE USER flusher, manager, heir, deputy, plain, split, split@'10.%', unrelated;
    CREATE ROLE inner_role, outer_role; GRANT FLUSH_OPTIMIZER_COSTS ON *.* TO flusher;
    GRANT CREATE USER ON *.* TO manager, split; GRANT RELOAD ON *.* TO inner_role;
    GRANT inner_role TO outer_role; GRANT outer_role TO heir; GRANT unrelated TO plain, manager;
    DROP USER IF EXISTS ''@'%'`);
  await session.query('GRANT PROXY ON heir TO deputy');
  const users = ['flusher', 'manager', 'heir', 'deputy', 'plain', 'split', 'unrelated', 'absent'];
  const allowedWith = async (mandatory: string): Promise<readonly string[]> => {
    await root.query(`SET GLOBAL mandatory_roles = '${mandatory}'`);
    const isAllowed = await readAllowedSenders(askOn(root), users);
    return users.filter((user) => isAllowed({ user, address: '10.0.0.1' }));
  };

  expect(await allowedWith('`outer_role`@`%`')).toEqual(users);
  expect(await allowedWith('outer_role')).toEqual(users);
  expect(await allowedWith('')).toEqual(['flusher', 'manager', 'heir', 'deputy']);
});

test('the work after a statement, and for a request to the node, does not grow with other accounts', async () => {
  await root.query('CREATE ROLE reader');
  const readRows = async (): Promise<number> =>
    Number(
      await scalar(
        root,
        `SELECT SUM(VARIABLE_VALUE) FROM performance_schema.session_status
         WHERE VARIABLE_NAME LIKE 'Handler_read%'`,
      ),
    );
  const workFor = async (user: string) => {
    await newMentions();
    await root.query(`CREATE USER '${user}'@'%'; GRANT reader TO '${user}'@'%';
      GRANT SELECT ON shop.* TO '${user}'@'%'; CREATE USER expired; DROP USER expired`);
    const mentions = { ...(await newMentions()), words: [] };
    const work = { queries: 0, returned: 0, read: -(await readRows()) };
    const counting: SqlAsk = async (sql) => {
      const rows = await askOn(root)(sql);
      work.queries += 1;
      work.returned += rows.length;
      return rows;
    };
    const compared = (await readDefinitions(counting, [], mentions)).map(({ name }) => name);
    expect(compared.toSorted()).toEqual([`${user}@%`, 'reader@%']);
    await readAllowedSenders(counting, [user]);
    return { ...work, read: work.read + (await readRows()) };
  };
  const few = await workFor('lease-one');
  const others = Array.from({ length: 2000 }, (_, at) => `customer${at}`);
  await root.query(`CREATE USER ${others.join()}; ANALYZE LOCAL TABLE mysql.user`);
  const many = await workFor('lease-two');

  expect(many).toMatchObject({ queries: few.queries, returned: few.returned });
  expect(many.read).toBeLessThan(few.read + 500);
});
