import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { rootCertificates } from 'node:tls';
import { fileURLToPath } from 'node:url';
import { type Connection, escape as quote, type RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { awkwardSchema } from '../support/awkward-schema.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { anyTls } from '../support/cluster-settings.ts';
import { eventually } from '../support/eventually.ts';
import { runAt } from '../support/followed-source.ts';
import { writeHidden } from '../support/hidden-write.ts';
import { runMySqlClient } from '../support/mysql-client.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { killAndAwait } from '../support/processes.ts';
import { type Ended, runCommand } from '../support/run-command.ts';
import { sourceSeries, startSource } from '../support/source-server.ts';
import { StockMySql } from '../support/stock-mysql.ts';
import { tableContents } from '../support/table-contents.ts';

// The data of a server that somebody else installed comes into a cluster.

const main = fileURLToPath(new URL('../../cli/main.ts', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'binraft-import-test-'));
const passwordFile = join(folder, 'password');
const password = 'näht "\\ \'1';
let source: StockMySql;
let old: Connection;
let cluster: BinraftCluster;

beforeAll(async () => {
  [source, cluster] = await Promise.all([
    StockMySql.start(),
    BinraftCluster.start({
      basePort: basePortOf('import'),
      isPatient: true,
      hasProductionOptions: true,
    }),
  ]);
  writeFileSync(passwordFile, password);
  old = await source.connect();
  for (const sql of sourceData) await old.query(sql);
});

afterAll(async () => {
  old?.destroy();
  await source?.[Symbol.asyncDispose]();
  await cluster?.[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true, force: true });
});

const sourceData = [
  `CREATE USER mover IDENTIFIED BY '${password.replaceAll(/['\\]/g, '\\$&')}'`,
  'GRANT ALL ON *.* TO mover',
  'CREATE ROLE reader',
  "CREATE USER ann IDENTIFIED BY 'ann''s' DEFAULT ROLE reader",
  'CREATE DATABASE `größe`',
  'CREATE DATABASE shop',
  'GRANT SELECT ON shop.* TO reader',
  'GRANT reader TO ann',
  'USE shop',
  'CREATE TABLE digits (d INT PRIMARY KEY)',
  'INSERT INTO digits VALUES (0),(1),(2),(3),(4),(5),(6),(7),(8),(9)',
  `CREATE TABLE orders (id INT AUTO_INCREMENT PRIMARY KEY, customer INT, note VARCHAR(200), KEY (customer))`,
  `INSERT INTO orders (customer, note) SELECT a.d * b.d, REPEAT('ü;\\'', 60)
     FROM digits a, digits b, digits c, digits d, digits e`,
  `CREATE TABLE kinds (id INT PRIMARY KEY, b BLOB, bits BIT(5), g GEOMETRY, f FLOAT, d DOUBLE,
     t TIME(3), ts TIMESTAMP(6) NULL, e ENUM('a', 'ü'), j JSON, twice INT AS (id * 2) STORED)`,
  `INSERT INTO kinds (id, b, bits, g, f, d, t, ts, e, j) VALUES (1, x'00ff275c0a1a22', b'10101',
     ST_GeomFromText('POINT(1 2)'), 1.1, 1e-300, '-12:13:14.123', '2020-02-03 04:05:06.789', 'ü', '{"a": "ü"}')`,
  'CREATE TABLE `größe`.`maß` (id INT PRIMARY KEY, other INT) ENGINE=MyISAM',
  'INSERT INTO `größe`.`maß` VALUES (1, 2)',
  'CREATE DEFINER=root@localhost VIEW totals AS SELECT COUNT(*) AS n FROM orders',
  'CREATE DEFINER=ann PROCEDURE one() SELECT 1 AS one',
];
const tables = ['shop.orders', 'shop.kinds', 'shop.digits', '`größe`.`maß`'];

function words(...more: readonly string[]): readonly string[] {
  const admin = `127.0.0.1:${cluster.nodes[0]?.adminPort}`;
  return ['import', '--admin', admin, '--from-password-file', passwordFile, ...more];
}

async function importFrom(...more: readonly string[]): Promise<Ended> {
  return await runCommand(words(...more));
}

async function connectAs(user: string, secret: string): Promise<Connection> {
  const port = cluster.nodes[1]?.readWritePort ?? 0;
  return await createConnection({ ...anyTls, host: '127.0.0.1', port, user, password: secret });
}

function administratorPassword(): string {
  return readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim();
}

async function checksums(connection: Connection): Promise<unknown> {
  const [rows] = await connection.query(`CHECKSUM TABLE ${tables.join(', ')}`);
  return rows;
}

function startImport(...more: readonly string[]) {
  const child = spawn(process.execPath, [main, ...words(...more)], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const run = { child, output: '', ended: new Promise((resolve) => child.once('close', resolve)) };
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => {
      run.output += chunk.toString();
    });
  return run;
}

/** Settles once the import has brought some rows. */
async function hasPiece(): Promise<void> {
  await eventually(async () => {
    const connection = await connectAs('app', cluster.appPassword);
    try {
      const [rows] = await connection.query<RowDataPacket[]>(
        'SELECT 1 FROM binraft_import.pieces WHERE row_count > 0',
      );
      return rows.length > 0 ? true : null;
    } finally {
      connection.destroy();
    }
  }, 'some rows are there');
}

test('an import that was killed and typed again outlives a change of leader, and brings everything', async () => {
  const from = `mover@127.0.0.1:${source.port}`;
  const first = startImport(from);
  await hasPiece();
  await killAndAwait(first.child.pid ?? 0);

  const second = importFrom(from);
  await hasPiece();
  await cluster.transfer(null);
  const { status, output } = await second;
  expect(output).toContain('table größe.maß: converted from MyISAM to InnoDB');
  expect(output).toContain(
    'view shop.totals: the definer is the importing account instead of root@localhost',
  );
  expect(output).toContain('the checksums of 4 of 4 tables equal those at the source');
  expect(output).toContain('All is there: 100,012 rows in 2 schemas');
  expect(output).not.toContain(password);
  expect(status).toBe(0);

  const ann = await connectAs('ann', "ann's");
  expect(await checksums(ann).catch(String)).toContain('denied');
  expect((await ann.query('SELECT n FROM shop.totals'))[0]).toEqual([{ n: 100_000 }]);
  ann.destroy();
  const app = await connectAs('app', cluster.appPassword);
  expect(await checksums(app)).toEqual(await checksums(old));
  const [left] = await app.query("SHOW DATABASES LIKE 'binraft%'");
  expect(left).toEqual([]);
  app.destroy();
});

test('an application that writes all the time moves with --follow, and every row is there', async () => {
  for (const sql of [
    'CREATE DATABASE live',
    'CREATE TABLE live.t (id INT AUTO_INCREMENT PRIMARY KEY, note VARCHAR(20))',
    'CREATE TABLE live.keyless (n INT, note BLOB)',
  ]) {
    await old.query(sql);
  }
  const following = [`mover@127.0.0.1:${source.port}`, 'live', '--follow'];
  const first = startImport(...following);
  let n = 0;
  const write = async (): Promise<void> => {
    n += 1;
    await old.query(`INSERT INTO live.t (note) VALUES ('ü ${n}')`);
    await old.query(`INSERT INTO live.keyless VALUES (${n}, x'00ff'), (${n}, NULL)`);
    await old.query(`UPDATE live.t SET note = 'changed' WHERE id = ${n - 3}`);
    await old.query(`DELETE FROM live.keyless WHERE n = ${n - 5} AND note IS NULL`);
  };
  const writeUntilFollowed = async (run: typeof first): Promise<void> => {
    while (!run.output.includes('follows within seconds') && run.child.exitCode === null) {
      const began = performance.now();
      await write();
      // On a busy machine, the import never catches up with a writer that does not pause.
      await setTimeout(10 * (performance.now() - began));
    }
  };
  await writeUntilFollowed(first);
  expect((await importFrom(...following)).output).toContain('another import is running');
  for (let more = 0; more < 50; more += 1) await write();
  await killAndAwait(first.child.pid ?? 0);
  const second = startImport(...following);
  await writeUntilFollowed(second);
  await old.query('ALTER TABLE live.t ADD more INT DEFAULT 3');
  await old.query('CREATE TABLE live.late (a INT PRIMARY KEY) ENGINE=MyISAM');
  await old.query('INSERT INTO live.late VALUES (1), (2)');
  for (const sql of [
    'CREATE TABLE live.selected (PRIMARY KEY (id)) SELECT id FROM live.t',
    'CREATE USER latecomer',
    // With a table of MyISAM in a transaction, the binlog has what was rolled back.
    ...['BEGIN', 'INSERT INTO live.late VALUES (3)', 'INSERT INTO live.selected VALUES (-1)'],
    ...['SAVEPOINT s', 'INSERT INTO live.selected VALUES (-2)', 'ROLLBACK TO s'],
    ...['INSERT INTO live.selected VALUES (-3)', 'COMMIT'],
  ])
    await old.query(sql);
  for (let more = 0; more < 50; more += 1) await write();
  await cluster.transfer(null);
  for (let more = 0; more < 50; more += 1) await write();
  await old.query('SET GLOBAL super_read_only = ON');
  await eventually(
    async () => second.output.includes('The source is read-only') || null,
    'it is noticed',
  );
  const stopped = ['--source-is-stopped', '--no-way-back'];
  expect(await runCommand(['cutover', ...words(...stopped).slice(1)])).toMatchObject({ status: 0 });
  const status = await second.ended;
  const { output } = second;
  expect(output).toContain('following resumes where it stopped');
  expect(output).toMatch(/following: [\d.]+ MB of its binlog behind/);
  expect(output).toContain('the checksums of 4 of 4 tables equal those at the source');
  expect(status).toBe(0);
  await old.query('SET GLOBAL super_read_only = OFF, GLOBAL read_only = OFF');
  const app = await connectAs('app', cluster.appPassword);
  expect((await app.query('SELECT COUNT(*) AS n FROM live.t'))[0]).toEqual([{ n }]);
  app.destroy();
});

test('a replica of the cluster becomes a plain server that holds the same, and so does a dump', async () => {
  await using plain = await StockMySql.start();
  const out = await plain.connect();
  const [node] = cluster.nodes;
  const secret = readFileSync(join(cluster.directory, 'binlog.password'), 'utf8').trim();
  await out.query(
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = ${node?.binlogPort},
       SOURCE_USER = 'binlog', SOURCE_PASSWORD = '${secret}', SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 0`,
  );
  await out.query('START REPLICA');
  const administrator = await connectAs('administrator', administratorPassword());
  const [[last]] = await administrator.query<RowDataPacket[]>('SELECT @@gtid_executed AS gtids');
  const [[waited]] = await out.query<RowDataPacket[]>(
    `SELECT WAIT_FOR_EXECUTED_GTID_SET('${last?.['gtids']}', 120) AS timeout`,
  );
  expect(waited).toEqual({ timeout: 0 });
  for (const sql of ['STOP REPLICA', 'RESET REPLICA ALL']) await out.query(sql);
  expect(await checksums(out)).toEqual(await checksums(administrator));
  const ann = await plain.connect({ user: 'ann', password: "ann's" });
  expect((await ann.query('SELECT n FROM shop.totals'))[0]).toEqual([{ n: 100_000 }]);
  ann.destroy();

  const dump = join(folder, 'out.sql');
  const login = ['--host=127.0.0.1', '--user=administrator', '--get-server-public-key'];
  const options = ['--single-transaction', '--set-gtid-purged=OFF', '--routines', '--databases'];
  const dumped = await runMySqlClient(
    'mysqldump',
    [
      ...[...login, `--port=${node?.readOnlyPort}`, `--password=${administratorPassword()}`],
      ...[...options, 'shop', 'größe'],
    ],
    { output: dump },
  );
  expect(dumped.status).toBe(0);
  await out.query('DROP DATABASE shop');
  const loaded = await runMySqlClient(
    'mysql',
    ['--host=127.0.0.1', `--port=${plain.port}`, '--user=root'],
    { input: dump },
  );
  expect(loaded).toEqual({ status: 0, output: '' });
  expect(await checksums(out)).toEqual(await checksums(administrator));
  administrator.destroy();
  out.destroy();
});

test('a dump with the defaults of mysqldump comes in, but over nothing that is there', async () => {
  const dump = join(folder, 'shop.sql');
  const args = [`--port=${source.port}`, '--host=127.0.0.1', '--user=root', 'shop'];
  await runMySqlClient('mysqldump', args, { output: dump });
  const refused = await importFrom(dump, 'shop');
  expect(refused).toMatchObject({ status: 1 });
  expect(refused.output).toContain(
    'IMPORT_TARGET_TAKEN: the cluster has tables or programs in shop',
  );
  const taken = await importFrom(dump, 'copy');
  expect(taken).toMatchObject({ status: 0 });
  const app = await connectAs('app', cluster.appPassword);
  const [[copy, shop]] = await app.query<RowDataPacket[]>(
    'CHECKSUM TABLE copy.orders, shop.orders',
  );
  expect(copy?.['Checksum']).toBe(shop?.['Checksum']);
  app.destroy();
});

test.each([
  {
    name: 'same',
    first: 1,
    between: 'DO 0',
    says: /which has loaded 2 rows\n(?!.*starts over)/s,
    isKept: true,
  },
  { name: 'edited', first: 7, between: 'DO 0', says: /the import starts over/, isKept: false },
  {
    name: 'tidied',
    first: 1,
    between: 'DROP TABLE tidied.a',
    says: /^(?!.*Resuming)/s,
    isKept: false,
  },
])(
  'a killed copy goes on only if dump and cluster are as they were: $name',
  async ({ name, first, between, says, isKept }) => {
    const dump = join(folder, `${name}.sql`);
    const write = (value: number): void =>
      writeFileSync(
        dump,
        `-- MySQL dump 10.13\nSET foreign_key_checks = 0;
       CREATE TABLE a (n INT, made CHAR(36)); INSERT INTO a VALUES (${value}, UUID()), (2, '');
       CREATE TABLE b (n INT); INSERT INTO b VALUES (GET_LOCK('${name}', 600));\n-- Dump completed`,
      );
    const app = await connectAs('app', cluster.appPassword);
    const rowsOf = async (table: string) =>
      (await app.query<RowDataPacket[]>(`SELECT * FROM ${name}.${table}`))[0];
    await app.query(`DO GET_LOCK('${name}', 0)`);
    write(1);
    const held = startImport(dump, name);
    await eventually(() => rowsOf('b'), 'the copy has come to its last table');
    await killAndAwait(held.child.pid ?? 0);
    const [before] = await rowsOf('a');
    await app.query(`DO RELEASE_LOCK('${name}')`);
    await app.query(between);
    write(first);

    const { status, output } = await importFrom(dump, name);

    expect(output).toMatch(says);
    expect(output).toContain('All is there: 3 rows');
    expect(status).toBe(0);
    const after = await rowsOf('a');
    expect(after).toMatchObject([{ n: first }, { n: 2 }]);
    expect(after[0]?.['made'] === before?.['made']).toBe(isKept);
    expect(await rowsOf('b')).toEqual([{ n: 1 }]);
    app.destroy();
  },
);

test.each([
  ['inserted', "INSERT INTO a VALUES (3, 'mine')", "SELECT 1 FROM a WHERE note = 'mine'"],
  ['updated', "UPDATE a SET note = 'mine' WHERE n = 2", "SELECT 1 FROM a WHERE note = 'mine'"],
  ['created', 'CREATE TABLE mine SELECT 1', 'TABLE mine'],
  ['programmed', 'CREATE FUNCTION mine() RETURNS INT NO SQL RETURN 1', 'SELECT mine()'],
])(
  'a killed copy is not repeated over what was %s since, also after a change of leader',
  async (name, write, read) => {
    const dump = join(folder, `${name}.sql`);
    const withValue = (value: number): string =>
      `-- MySQL dump 10.13\nSET foreign_key_checks = 0;
     CREATE TABLE a (n INT PRIMARY KEY, note TEXT); INSERT INTO a VALUES (${value}, ''), (2, '');
     CREATE TABLE b (n INT); INSERT INTO b VALUES (GET_LOCK('${name}', 600));\n-- Dump completed`;
    const app = await connectAs('administrator', administratorPassword());
    await app.query(`DO GET_LOCK('${name}', 0)`);
    writeFileSync(dump, withValue(1));
    const held = startImport(dump, name);
    await eventually(() => app.query(`TABLE ${name}.b`), 'the copy has come to its last table');
    await killAndAwait(held.child.pid ?? 0);
    for (const sql of [`DO RELEASE_LOCK('${name}')`, `USE ${name}`, write]) await app.query(sql);
    await cluster.transfer(null);

    for (const value of [1, 7]) {
      writeFileSync(dump, withValue(value));
      const { status, output } = await importFrom(dump, name);
      expect(output).toMatch(/IMPORT_TARGET_TAKEN.*another session has written to/);
      expect(status).toBe(1);
    }

    expect((await app.query(read))[0]).toHaveLength(1);
    await app.query(`DROP DATABASE ${name}`);
    expect((await importFrom(dump, name)).output).toContain('All is there: 3 rows');
    app.destroy();
  },
);

test('a killed copy is resumed, but not removed, if the log cannot tell who has written to it', async () => {
  const dump = join(folder, 'unknown.sql');
  const withValue = (value: number): string =>
    `-- MySQL dump 10.13\nSET foreign_key_checks = 0; CREATE TABLE a (n INT); INSERT INTO a VALUES (${value});
     CREATE TABLE b (n INT); INSERT INTO b VALUES (GET_LOCK('unknown', 600));\n-- Dump completed`;
  const app = await connectAs('app', cluster.appPassword);
  await app.query("DO GET_LOCK('unknown', 0)");
  writeFileSync(dump, withValue(1));
  const held = startImport(dump, 'unknown');
  await eventually(() => app.query('TABLE unknown.b'), 'the copy has come to its last table');
  await killAndAwait(held.child.pid ?? 0);
  await app.query("DO RELEASE_LOCK('unknown')");
  // The nodes refuse this position like one that they have purged.
  await app.query(
    "UPDATE binraft_import.watched SET what = JSON_SET(CONVERT(what USING utf8mb4), '$.seen', CONCAT(UUID(), ':1'))",
  );
  app.destroy();

  writeFileSync(dump, withValue(7));
  expect((await importFrom(dump, 'unknown')).output).toMatch(/TARGET_TAKEN.*it is unknown whether/);
  writeFileSync(dump, withValue(1));
  expect((await importFrom(dump, 'unknown')).output).toMatch(/Resuming.*All is there: 2 rows/s);
});

test.each(sourceSeries)('definitions and values of MySQL %s arrive unchanged', async (series) => {
  await using server = await startSource({ series });
  const root = await server.connect();
  for (const sql of awkwardSchema(series)) await root.query(sql);
  await root.query('ALTER USER managed IDENTIFIED BY ?', [password]);

  const { status, output } = await importFrom(`managed@127.0.0.1:${server.port}`, 'odd');

  expect(output).toMatch(/definitions of (\d+) of \1 objects.*checksums of (\d+) of \2 tables/s);
  expect(status).toBe(0);
  const copy = await connectAs('administrator', administratorPassword());
  for (const side of [root, copy]) {
    await side.query('INSERT INTO odd.numbers () VALUES ()');
    await side.query('INSERT INTO odd.children (n) VALUES (0)');
  }
  expect(await tableContents(copy, ['odd'])).toEqual(await tableContents(root, ['odd']));
  const behaviour = `SELECT (SELECT COUNT(*) FROM odd.names WHERE v = 'bob') AS found, k, COLLATION(converted),
    JSON_TYPE(j.v -> '$.price'), JSON_TYPE(j.v -> '$.whole') FROM odd.inner_view, odd.j WHERE id = 1`;
  expect((await copy.query(behaviour))[0]).toEqual((await root.query(behaviour))[0]);
  await copy.query('DROP DATABASE odd');
  copy.destroy();
  root.destroy();
});

test("generated columns and events keep the time zone of the source's host", async () => {
  vi.stubEnv('TZ', 'IST-5:30');
  await using server = await startSource({ series: '8.0' }).finally(() => vi.unstubAllEnvs());
  await runAt(
    server,
    `ALTER USER managed IDENTIFIED BY ${quote(password)}`,
    'CREATE DATABASE zoned',
    'CREATE TABLE zoned.t (at TIMESTAMP(3) NULL, hour INT AS (HOUR(at)) STORED)',
    "INSERT IGNORE INTO zoned.t (at) VALUES ('2021-07-01 01:00:00.5'), (0), (NULL)",
    "CREATE EVENT zoned.e ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01 03:00:00' DO DO 0",
  );
  const { status, output } = await importFrom(`managed@127.0.0.1:${server.port}`, 'zoned');
  expect(status, output).toBe(0);
  const copy = await connectAs('administrator', administratorPassword());
  const [rows] = await copy.query(
    `SELECT (SELECT MAX(hour) FROM zoned.t) AS hour, CAST(starts AS CHAR) AS at, time_zone AS zone
     FROM information_schema.events WHERE event_schema = 'zoned'`,
  );
  expect(rows).toEqual([{ hour: 1, at: '2037-01-01 03:00:00', zone: '+05:30' }]);
  copy.destroy();
});

test('views find their definers, and an import that starts over brings changed passwords', async () => {
  await using server = await startSource({ series: '8.0' });
  await runAt(
    server,
    `ALTER USER managed IDENTIFIED BY ${quote(password)}`,
    'CREATE DATABASE layers',
    'USE layers',
    "CREATE USER owner IDENTIFIED BY 'old'",
    'CREATE DEFINER = owner FUNCTION f() RETURNS INT DETERMINISTIC RETURN 1',
    'GRANT EXECUTE ON FUNCTION f TO owner',
    ...['f() AS n', 'n FROM v0', 'n FROM v1'].flatMap((query, at) => [
      `CREATE DEFINER = owner VIEW v${at} AS SELECT ${query}`,
      `GRANT SELECT ON v${at} TO owner`,
    ]),
    'CREATE TABLE gone (n INT)',
    'CREATE VIEW broken AS SELECT n FROM gone',
    'DROP TABLE gone',
  );
  const from = `managed@127.0.0.1:${server.port}`;
  expect((await importFrom(from)).output).toMatch(
    /Not imported:\n {2}view layers.broken: .*\n(?! )/,
  );
  await runAt(server, 'DROP VIEW layers.broken', "ALTER USER owner IDENTIFIED BY 'new'");
  const { status, output } = await importFrom(from);
  expect(status, output).toBe(0);
  const owner = await connectAs('owner', 'new');
  expect((await owner.query('SELECT n FROM layers.v2'))[0]).toEqual([{ n: 1 }]);
  owner.destroy();
});

test('a dump of MySQL 5.7 keeps the collation that it leaves unsaid', async () => {
  const dump = join(folder, 'old.sql');
  writeFileSync(
    dump,
    `-- MySQL dump 10.13\n-- Server version\t5.7.20-log\nSET foreign_key_checks = 0;
     CREATE TABLE t (v varchar(9) NOT NULL, PRIMARY KEY (v)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
     INSERT INTO t VALUES ('bob ');\n-- Dump completed`,
  );
  const { status, output } = await importFrom(dump, 'unsaid');
  expect(output).toContain("tables and columns have the dump's character sets and collations");
  expect(status).toBe(0);
  const app = await connectAs('app', cluster.appPassword);
  expect((await app.query("SELECT v FROM unsaid.t WHERE v = 'bob'"))[0]).toEqual([{ v: 'bob ' }]);
  app.destroy();
});

test('with --ca-file the password goes to nodes of that cluster alone', async () => {
  const [dump, other] = [join(folder, 'one.sql'), join(folder, 'other.pem')];
  writeFileSync(dump, 'CREATE TABLE a (a INT PRIMARY KEY);');
  writeFileSync(other, rootCertificates[0] ?? '');
  const look = (authority: string) => importFrom(dump, 'one', '--check', '--ca-file', authority);
  expect(await look(join(cluster.directory, 'ca.pem'))).toMatchObject({ status: 0 });
  const refused = await look(other);
  expect(refused.output).toContain('certificate');
  expect(refused.status).not.toBe(0);
});

test('an imported library is compared by binraft check', async () => {
  // MySQL 8 has no libraries, and compares the function alone.
  const hasLibraries = !(await testInstallation()).version.startsWith('8.');
  const [kind, definition] = hasLibraries
    ? ['LIBRARY', 'LANGUAGE JAVASCRIPT AS $$ export const a = 1; $$']
    : ['FUNCTION', '() RETURNS INT NO SQL RETURN 1'];
  const script = join(folder, 'library.sql');
  writeFileSync(script, `CREATE ${kind} tools ${definition};`);
  expect((await importFrom(script, 'code')).output).toContain('All is there');
  const check = (...names: string[]) =>
    runCommand(['check', ...names, '--admin', `127.0.0.1:${cluster.nodes[0]?.adminPort}`]);
  expect((await check('code')).output).toMatch(/^EQUAL/m);
  const { node: leader } = await cluster.leader();
  const replica = leader === 'n2' ? 'n3' : 'n2';

  await writeHidden(cluster.node(replica), await cluster.nodeStatus(replica), [
    `DROP ${kind} code.tools`,
  ]);

  expect((await check('code')).output).toMatch(/code\.tools.*NOT EQUAL|NOT EQUAL.*code\.tools/s);
});
