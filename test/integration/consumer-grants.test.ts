import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { silentLogger } from '../../base/logger.ts';
import { quoteName } from '../../base/quote-name.ts';
import { ConsumerLogins } from '../../mysql-bridge/consumers/consumer-logins.ts';
import { readAccess } from '../../mysql-bridge/consumers/read-access.ts';
import { testOfScope } from '../../mysql-bridge/consumers/read-scope.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { lastResortMs } from '../support/eventually.ts';
import { StockMySql } from '../support/stock-mysql.ts';

// What a consumer may read, with `SELECT *` by the same account on a plain server as the oracle.

const schemas = ['shop', 'Shop', 'sh_p', 'a`.* TO `ü', '*'];
const tables = schemas.flatMap((schema) =>
  ['t', '*', 'ü`, x'].map((name) => [schema, name] as const),
);
const roles = ['outer_role', 'inner_role', '`odd``@role`', 'inactive'];
const account = { user: 'reader', password: 'secret' };
const clock = new SystemClock();
let server: StockMySql;
let root: SqlConnection;

const nameOf = (parts: readonly string[]): string => parts.map(quoteName).join('.');
const run = (sql: string): Promise<unknown> => root.query(sql, { timeoutMs: lastResortMs });

beforeAll(async () => {
  server = await StockMySql.start({
    options: ['--partial-revokes', '--sync-binlog=0', '--innodb-flush-log-at-trx-commit=0'],
  });
  const endpoint = { kind: 'port', port: server.port } as const;
  root = new SqlConnection({ user: 'root', password: '', endpoint }, clock);
  for (const schema of schemas) await run(`CREATE DATABASE ${quoteName(schema)}`);
  for (const table of tables)
    await run(`CREATE TABLE ${nameOf(table)} (\`a, SELECT, b\` INT, other INT)`);
});

afterAll(async () => {
  root?.close();
  await server?.[Symbol.asyncDispose]();
});

const grantee = fc.constantFrom('reader', 'reader', 'mandatory', ...roles);
const anySchema = fc.constantFrom(...schemas.map((name) => `${quoteName(name)}.*`));
const anyTable = fc.constantFrom(...tables.map(nameOf));
const privilege = fc.constantFrom('SELECT', 'SELECT, UPDATE', 'INSERT', 'ALL');
const statement = fc.oneof(
  fc
    .tuple(privilege, fc.oneof(anySchema, anyTable), grantee)
    .map(([what, on, to]) => `GRANT ${what} ON ${on} TO ${to}`),
  fc
    .tuple(anyTable, grantee)
    .map(([on, to]) => `GRANT SELECT (\`a, SELECT, b\`) ON ${on} TO ${to}`),
  fc
    .tuple(fc.constantFrom('SELECT', 'SELECT, UPDATE', 'INSERT'), anySchema, grantee)
    .map(([what, on, to]) => `GRANT ${what} ON *.* TO ${to}; REVOKE ${what} ON ${on} FROM ${to}`),
);

test('a consumer may read exactly the tables from which its account can select all columns', async () => {
  const logins = new ConsumerLogins({
    primaryFor: () => ({ kind: 'tcp', host: '127.0.0.1', port: server.port }),
    readAccess: (identity) => readAccess(root, identity),
    isFileValid: () => Promise.resolve(false),
    reservedUsers: [],
    clock,
    logger: silentLogger,
  });
  const caller = { ...account, origin: { address: '127.0.0.1', port: 1 }, tls: null };
  const defaultRoles = fc.constantFrom('NONE', 'outer_role', `outer_role, ${roles[2]}, mandatory`);
  const property = fc.property(
    fc.array(statement, { maxLength: 6 }),
    defaultRoles,
    async (grants, active) => {
      await createAccounts(active);
      for (const sql of grants.flatMap((text) => text.split('; '))) await run(sql);
      const verdict = await logins.check(caller, 'grpc');
      if (verdict.kind !== 'admitted') expect.unreachable(verdict.reason);
      const mayRead = testOfScope(verdict.access.scope);
      expect(tables.filter((one) => mayRead(...one)).map(nameOf)).toEqual(await selectable());
    },
  );
  await fc.assert(property, { numRuns: 150 });
});

async function createAccounts(defaultRoles: string): Promise<void> {
  await run("SET GLOBAL mandatory_roles = ''");
  await run(`DROP USER IF EXISTS reader, mandatory, ${roles}`);
  await run(`CREATE ROLE mandatory, ${roles}`);
  await run("SET GLOBAL mandatory_roles = 'mandatory'");
  await run(`CREATE USER reader IDENTIFIED BY '${account.password}'`);
  await run('GRANT REPLICATION CLIENT ON *.* TO reader');
  await run('GRANT inner_role TO outer_role');
  await run(`GRANT ${roles.filter((role) => role !== 'inner_role')} TO reader`);
  await run(`ALTER USER reader DEFAULT ROLE ${defaultRoles}`);
}

async function selectable(): Promise<readonly string[]> {
  const session = await server.connect(account);
  const names = await Array.fromAsync(tables.map(nameOf), (name) =>
    session.query(`SELECT * FROM ${name}`).then(
      () => [name],
      () => [],
    ),
  );
  await session.end();
  return names.flat();
}
