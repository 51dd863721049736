import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { type Connection, escapeId, type RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import { visibleText } from '../../base/visible-text.ts';
import { findPorts } from '../../cli/changes/find-ports.ts';
import type { ImportTarget } from '../../cli/import/cluster-connection.ts';
import type { ImportChoices } from '../../cli/import/import-plan.ts';
import { runImport } from '../../cli/import/run-import.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { generatedScript } from '../support/generated-script.ts';
import { runMySqlClient } from '../support/mysql-client.ts';
import { StockMySql } from '../support/stock-mysql.ts';
import '../support/property-seed.ts';

// Importing a file gives what `mysql < file` gives on a plain server.

const main = fileURLToPath(new URL('../../cli/main.ts', import.meta.url));
/** By mydumper 0.10.1 with `--triggers --events --routines --rows=2`, of a MySQL 9.7.4. */
const mydumper = fileURLToPath(new URL('../cli/import/testdata/mydumper', import.meta.url));
const directory = mkdtempSync(join(tmpdir(), 'binraft-import-files-'));
let stock: StockMySql;
let cluster: BinraftCluster;
let target: ImportTarget;
let plain: Connection;
let administrator: Connection;

beforeAll(async () => {
  // These are MySQL's defaults, which some builds change.
  const options = { character_set_server: 'utf8mb4', collation_server: 'utf8mb4_0900_ai_ci' };
  [stock, cluster] = await Promise.all([
    StockMySql.start({
      options: Object.entries(options).map(([name, value]) => `--${name}=${value}`),
    }),
    // The three nodes of import.test.ts leave these ports of their share free.
    BinraftCluster.start({
      basePort: basePortOf('import') + 300,
      nodeCount: 1,
      settings: JSON.stringify({ mysql: { options } }),
    }),
  ]);
  const login = {
    host: '127.0.0.1',
    port: cluster.node('n1').readWritePort,
    user: 'administrator',
    password: readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim(),
  };
  target = { ...login, authority: null };
  [plain, administrator] = await Promise.all([stock.connect(), createConnection(login)]);
});

afterAll(async () => {
  plain?.destroy();
  administrator?.destroy();
  await stock?.[Symbol.asyncDispose]();
  await cluster?.[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true, force: true });
});

function write(name: string, content: string | Uint8Array): string {
  writeFileSync(join(directory, name), content);
  return join(directory, name);
}

/** Runs the import in this process, and returns what it prints, including its error. */
async function importFiles(
  paths: readonly string[],
  choices: Partial<ImportChoices> = {},
): Promise<string> {
  const lines: string[] = [];
  const terminal = { hasColours: false, line: (text: string) => lines.push(text), progress() {} };
  const admin = { host: target.host, port: cluster.node('n1').adminPort };
  const defaults = { isCheck: false, isForced: false, isFollowing: false, characterSet: null };
  await runImport(
    { from: { paths }, schemas: [], ...defaults, ...choices },
    {
      terminal,
      clock: new SystemClock(),
      target,
      findPorts: () => findPorts({ admin, nodes: [], account: target }),
    },
  ).catch((thrown: unknown) => lines.push(`${codeOf(thrown)}: ${messageOf(thrown)}`));
  return visibleText(lines.join('\n'));
}

function importText(schema: string, text: string | Uint8Array, choices?: Partial<ImportChoices>) {
  return importFiles([write(`${schema}.sql`, text)], { schemas: [schema], ...choices });
}

async function rowsOf(sql: string, connection = administrator): Promise<RowDataPacket[]> {
  return (await connection.query<RowDataPacket[]>({ sql, supportBigNumbers: true }))[0];
}

/** Definitions and rows of a schema, without the engines and definers that an import changes. */
async function contentsOf(schema: string, connection: Connection): Promise<unknown> {
  const contents: unknown[] = await rowsOf(
    `SELECT routine_name, routine_definition, sql_mode FROM information_schema.routines
     WHERE routine_schema = '${schema}' ORDER BY 1`,
    connection,
  );
  for (const row of await rowsOf(`SHOW TABLES FROM ${schema}`, connection)) {
    const table = `${schema}.${escapeId(Object.values(row)[0])}`;
    const [created] = await rowsOf(`SHOW CREATE TABLE ${table}`, connection);
    const definition = String(created?.['Create Table'] ?? created?.['Create View']);
    const rows = await rowsOf(`SELECT * FROM ${table} ORDER BY 1`, connection);
    contents.push(
      definition.replace('ENGINE=MyISAM', 'ENGINE=InnoDB').replace(/DEFINER=\S+/, ''),
      rows,
    );
  }
  return contents;
}

function stockLogin(): readonly string[] {
  return [
    '--host=127.0.0.1',
    `--port=${stock.port}`,
    '--user=root',
    '--default-character-set=utf8mb4',
  ];
}

/** Runs a file with the `mysql` client on the plain server, and imports it into the cluster. */
async function expectSameAsMySql(schema: string, path: string): Promise<string> {
  for (const connection of [plain, administrator])
    await connection.query(`DROP DATABASE IF EXISTS ${schema}`);
  await plain.query(`CREATE DATABASE ${schema}`);
  const ran = await runMySqlClient('mysql', [...stockLogin(), schema], { input: path });
  expect(ran.status, ran.output).toBe(0);
  const checked = await importFiles([path], { schemas: [schema], isCheck: true });
  expect(checked).toContain('The check is complete');
  const output = await importFiles([path], { schemas: [schema] });
  expect(output).toContain('All is there');
  expect(await contentsOf(schema, administrator)).toEqual(await contentsOf(schema, plain));
  return output;
}

test('generated scripts, and dumps of their result, give what the mysql client gives', async () => {
  const dumpOptions = fc.subarray([
    '--skip-extended-insert',
    '--complete-insert',
    '--hex-blob',
    '--skip-comments',
    '--no-autocommit',
    '--skip-add-drop-table',
    '--databases',
  ]);
  const property = fc.property(generatedScript, dumpOptions, async (script, options) => {
    await expectSameAsMySql('sample', write('script.sql', script));
    const dump = join(directory, 'dump.sql');
    const args = [...stockLogin(), '--routines', '--set-gtid-purged=OFF', ...options, 'sample'];
    expect(await runMySqlClient('mysqldump', args, { output: dump })).toMatchObject({ status: 0 });
    const output = await expectSameAsMySql('sample', dump);
    expect(output.includes('a dump of mysqldump')).toBe(!options.includes('--skip-comments'));
  });
  await fc.assert(property, {
    numRuns: Number(process.env['IMPORT_RUNS'] ?? 5),
    endOnFailure: true,
  });
});

const parents = Array.from({ length: 200 }, (_, id) => id);

test.each([
  [
    'variables',
    `CREATE TABLE users (id INT AUTO_INCREMENT PRIMARY KEY, name TEXT); CREATE TABLE posts (author INT);
     INSERT INTO users (name) VALUES ('ann'); SET @ann = LAST_INSERT_ID(); INSERT INTO posts (author) VALUES (@ann)`,
  ],
  [
    'foreign_keys',
    `CREATE TABLE artist (id INT PRIMARY KEY); CREATE TABLE album (id INT PRIMARY KEY, artist INT);
     ALTER TABLE album ADD CONSTRAINT by_artist FOREIGN KEY (artist) REFERENCES artist (id);
     ${parents.map((id) => `INSERT INTO artist VALUES (${id}); INSERT INTO album VALUES (${id}, ${id});`).join('\n')}`,
  ],
  [
    'layouts',
    `CREATE TABLE t (id INT NOT NULL AUTO_INCREMENT, a INT, CONSTRAINT pk PRIMARY KEY (id));
     CREATE TABLE u (\n  \`id\` INT AUTO_INCREMENT,\n  a TEXT,\n  INDEX (id), FULLTEXT (a)\n);
     CREATE TABLE p (a INT) PARTITION BY HASH (a) PARTITIONS 2; CREATE TABLE c (a INT) ROW_FORMAT=COMPRESSED;
     CREATE TABLE wide (a VARCHAR(3000) CHARSET latin1, g POINT NOT NULL SRID 0, KEY (a), SPATIAL KEY (g));`,
  ],
  [
    'session_state',
    `CREATE TEMPORARY TABLE s (a INT); INSERT INTO s VALUES (1), (2); UPDATE s SET a = 2; SET @n = ROW_COUNT();
     CREATE TABLE t SELECT a, @n AS n FROM s; RENAME TABLE t TO u;
     BEGIN; INSERT INTO u VALUES (3, 3); ROLLBACK; LOCK TABLES u WRITE; INSERT INTO u VALUES (4, 4); UNLOCK TABLES;
     SET @q = 'CREATE TABLE v (a TEXT)'; PREPARE q FROM @q; EXECUTE q; SELECT 'done';
     SET sql_mode = CONCAT(@@sql_mode, ',ANSI_QUOTES,NO_BACKSLASH_ESCAPES'); INSERT INTO "v" VALUES ('C:\\');
     DELIMITER $$
     DROP PROCEDURE IF EXISTS p; CREATE PROCEDURE p() BEGIN INSERT INTO v VALUES ('p'); END; CALL p()$$`,
  ],
  [
    'maintenance',
    `CREATE TABLE t (a INT PRIMARY KEY); flush /*!50503 binary */ logs; INSERT INTO t VALUES (1), (2);
     DELETE FROM q USING t AS q WHERE q.a = 1; OPTIMIZE TABLE t; ANALYZE TABLE t; CHECK TABLE t; FLUSH TABLES;`,
  ],
  [
    'redefined',
    `CREATE TABLE t (a INT PRIMARY KEY); INSERT INTO t VALUES (1) ON DUPLICATE KEY UPDATE a = t.a;
     ALTER TABLE t ADD b INT; INSERT INTO t VALUES (2, 2); CREATE TABLE IF NOT EXISTS t (c INT);
     INSERT INTO t (a) VALUES (3); CREATE TABLE u (a INT); CREATE TABLE v (a INT); DROP TABLE v, u;
     CREATE TABLE u LIKE t; CREATE TEMPORARY TABLE u (z INT); DROP TABLE u; INSERT INTO u VALUES (4, 4);
     CREATE TABLE m (a INT, FOREIGN KEY (a) REFERENCES nowhere (a) ON DELETE CASCADE) ENGINE=MyISAM;
     INSERT INTO m VALUES (5);`,
  ],
  [
    'recreated',
    `DROP DATABASE IF EXISTS recreated; CREATE DATABASE recreated CHARSET latin1; USE recreated;
     CREATE TABLE t (a VARCHAR(3000), KEY (a)); INSERT INTO t VALUES ('ü');`,
  ],
])('a script gives what the mysql client gives: %s', async (schema, script) => {
  const output = await expectSameAsMySql(schema, write('script.sql', script));
  expect(output).toContain('run in order in one session');
});

test('a dump of MariaDB 11 is imported', async () => {
  const output = await importText(
    'maria',
    `/*!999999\\- enable the sandbox mode */ \n-- MariaDB dump 10.19-11.4.2-MariaDB
/*!40101 SET NAMES utf8mb4 */;
/*!40014 SET @OLD_FOREIGN_KEY_CHECKS=@@FOREIGN_KEY_CHECKS, FOREIGN_KEY_CHECKS=0 */;
/*M!100616 SET @OLD_NOTE_VERBOSITY=@@NOTE_VERBOSITY, NOTE_VERBOSITY=0 */;
CREATE TABLE \`t\` (
  \`id\` int(11) NOT NULL,
  \`note\` text NOT NULL DEFAULT 'none',
  \`day\` date DEFAULT current_timestamp(),
  \`j\` longtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL CHECK (json_valid(\`j\`))
) ENGINE=Aria DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_uca1400_ai_ci PAGE_CHECKSUM=1;
set autocommit=0;
INSERT INTO \`t\` VALUES\n(1,'ü',NULL,'{}');
commit;
/*!50001 SET @saved_col_connection = @@collation_connection */;
/*!50001 SET collation_connection = utf8mb4_uca1400_ai_ci */;
/*!50001 CREATE ALGORITHM=UNDEFINED */
/*!50013 DEFINER=\`root\`@\`localhost\` SQL SECURITY DEFINER */
/*!50001 VIEW \`v\` AS select \`t\`.\`note\` AS \`note\` from \`t\` where \`t\`.\`note\` <> 'x' */;
/*!50001 SET collation_connection = @saved_col_connection */;
-- Dump completed on 2026-01-31\n`,
  );
  expect(output).toMatch(/a dump of mariadb-dump.*All is there: 1 row/s);
  await administrator.query('INSERT INTO maria.t (id) VALUES (2)');
  expect(await rowsOf('SELECT note FROM maria.v')).toEqual([{ note: 'ü' }, { note: 'none' }]);
});

const grouped = /table refused\.t: it numbers each group of rows .* add a key/;

test.for<readonly [string, RegExp]>([
  ['CREATE TABLE t (g INT, id INT AUTO_INCREMENT, PRIMARY KEY (g, id)) ENGINE=MyISAM;', grouped],
  [
    `CREATE TABLE t (g INT, id INT) ENGINE=MyISAM; INSERT INTO t VALUES (1, 1), (2, 1);
     ALTER TABLE t ADD PRIMARY KEY (g, id); ALTER TABLE t MODIFY id INT AUTO_INCREMENT;`,
    grouped,
  ],
  [
    `CREATE TABLE t (a INT); INSERT INTO t VALUES (1);
     CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW CALL ü();
     CREATE PROCEDURE Ü() ROLLBACK TO s;`,
    /trigger refused\.g: it calls procedure refused\.Ü, .* DROP TRIGGER `refused`\.`g`/,
  ],
])('script %# is refused with its remedy before anything is written', async ([script, remedy]) => {
  const output = await importText('refused', script);
  expect(output).toMatch(remedy);
  expect(output).toContain('found 1 problem, and wrote nothing');
  expect(await rowsOf("SHOW DATABASES LIKE 'refused'")).toEqual([]);
});

test('a directory of mydumper is imported, with its views and programs', async () => {
  expect(await importFiles([mydumper])).toContain('All is there: 5 rows in 1 schema');
  await administrator.query('CALL dumped.add_order(5)');
  expect(await rowsOf('SELECT id, bytes, note FROM dumped.orders WHERE id IN (1, 5)')).toEqual([
    { id: 1, bytes: Buffer.from("\0'"), note: 'ü🐬;' },
    { id: 5, bytes: null, note: 'NEW' },
  ]);
  expect(await rowsOf('SELECT n FROM dumped.totals')).toEqual([{ n: 10 }]);
});

test('the command takes a schema file and then standard input', async () => {
  const schema = write('schema.sql', '\uFEFFCREATE TABLE t (a TEXT);');
  const input = gzipSync(Buffer.from("\uFEFFINSERT INTO t VALUES ('ü');\r\n", 'utf16le'));
  const args = [main, 'import', '--admin', `127.0.0.1:${cluster.node('n1').adminPort}`];
  const ended = spawnSync(process.execPath, [...args, schema, '-', '商店'], {
    input,
    encoding: 'utf8',
  });
  expect(ended.stdout).toContain('standard input (gzip, UTF-16, Windows line ends)');
  expect(ended.status).toBe(0);
  expect(await rowsOf('SELECT a FROM 商店.t')).toEqual([{ a: 'ü' }]);
});

test('a data file fills empty tables, and is refused before they exist and after they have rows', async () => {
  const rows = 'INSERT INTO t VALUES (1);';
  expect(await importText('filled', rows)).toContain('the table does not exist at this point');
  expect(await importText('filled', 'CREATE TABLE t (a INT PRIMARY KEY);')).toContain(
    'All is there',
  );
  expect(await importText('filled', 'DROP TABLE t; DO 1;')).toContain('IMPORT_TARGET_TAKEN');
  expect(await importText('filled', rows + rows)).toContain('line 1: error 1062');
  expect(await importText('filled', rows)).toContain('All is there: 1 row');
  expect(await importText('filled', rows)).toContain('IMPORT_TARGET_TAKEN');
});

test('text that is not UTF-8 needs the name of its character set', async () => {
  const script = Buffer.from(
    "CREATE TABLE größe (a TEXT); INSERT INTO größe VALUES ('Köln');",
    'latin1',
  );
  expect(await importText('büro', script)).toContain('--default-character-set latin1');
  expect(await importText('büro', script, { characterSet: 'latin1' })).toContain('All is there');
  expect(await rowsOf('SELECT a FROM büro.größe')).toEqual([{ a: 'Köln' }]);
});

test.each([
  ['INSERT INTO a VALUES (1;', 'error 1064'],
  ['CREATE PROCEDURE p() BEGIN SELEC 1 END;', 'error 1064'],
  ["nonsense '\u001b[2J';", '\\u001b[2J'],
  ['CREATE TABLE b (a TEXT, UNIQUE (a));', 'error 1170'],
  ['CREATE TABLE b (a VARCHAR(3000) PRIMARY KEY) CHARSET utf8mb4;', 'error 1071'],
  ['CREATE TABLE b (a TEXT COLLATE klingon_ci);', 'error 1273'],
  ['INSERT INTO a VALUES (1), (2, 3);', 'error 1136'],
  ['INSERT INTO checked.a(b) VALUES (1);', "Unknown column 'b'"],
  ['CREATE TABLE a (b INT);', 'has already created this table'],
  ['DROP TABLE b;', 'does not exist at this point'],
  ['CREATE TABLE b (a INT, FOREIGN KEY (a) REFERENCES c (a));', 'table checked.c ('],
  ['SET no_such_setting = 1;', 'error 1193'],
  ["SET time_zone = 'Mars/Olympus'; DO 1;", 'error 1298'],
  ["XA START 'a';", 'PROXY_XA_REFUSED'],
  ["LOAD DATA LOCAL INFILE 'a.csv' INTO TABLE a;", 'LOAD DATA reads another file'],
  ['CREATE SEQUENCE s;', 'MySQL has no sequences'],
])('--check finds what would fail half-way: %j', async (statement, cause) => {
  const script = `CREATE TABLE a (a INT PRIMARY KEY);\n${statement}`;
  const output = await importText('checked', script, { isCheck: true });
  expect(output).toContain(cause);
  expect(output).toContain('IMPORT_INCOMPLETE');
  expect(output).not.toMatch(/[^\P{Cc}\n]/u);
  expect(await rowsOf("SHOW DATABASES LIKE 'checked'")).toEqual([]);
});

test('what cannot be imported is reported before anything is written, and skipped with --force', async () => {
  const path = write(
    'odd.sql',
    'CREATE DATABASE odd; USE odd; CREATE TABLE a (a INT PRIMARY KEY); CREATE SEQUENCE s; INSERT INTO a VALUES (1);',
  );
  expect(await importFiles([path])).toMatch(
    /sequence odd.s: MySQL has no sequences\nIMPORT_INCOMPLETE/,
  );
  expect(await rowsOf("SHOW DATABASES LIKE 'odd'")).toEqual([]);
  expect(await importFiles([path], { isForced: true })).toContain('IMPORT_INCOMPLETE');
  expect(await rowsOf('SELECT * FROM odd.a')).toEqual([{ a: 1 }]);
});

test.each([
  ['', 'nothing to import'],
  ['-- MySQL dump 10.13\nCREATE TABLE a (a INT PRIMARY KEY);\n', 'the dump was cut off'],
  ['CREATE TABLE a (a INT); SET autocommit = 0; INSERT INTO a VALUES (1);', 'ends without COMMIT'],
  [
    `-- MySQL dump 10.13\nSET foreign_key_checks = 0, sql_mode = '';
     CREATE TABLE a (a CHAR(1)); INSERT INTO a VALUES ('ab');\n-- Dump completed`,
    'values differ from the dump',
  ],
  [
    `-- MySQL dump 10.13\nSET foreign_key_checks = 0;
     CREATE TABLE a (a INT PRIMARY KEY); REPLACE INTO a VALUES (1), (1);\n-- Dump completed`,
    'has 1 rows in the cluster, and 2 in the dump',
  ],
  [
    "-- Server version 8.4.0\nSET sql_mode = ''; CREATE TABLE a (a CHAR(1)); INSERT INTO a VALUES ('ab');",
    'values differ from the dump',
  ],
  ['-- Server version 8.4.0\nCREATE TABLE a (a INT); INSERT INTO a VALUES (1)', 'was cut off'],
  ["-- Server version 5.7.44\nCREATE PROCEDURE p() SELECT PASSWORD('a');", 'calls PASSWORD()'],
])('a result with missing data is not a success: %j', async (text, cause) => {
  const output = await importText('failed', text);
  expect(output).toContain(cause);
  expect(output).toMatch(/^IMPORT_/m);
});

test('a failed script can be run again, unless its schema has been used since', async () => {
  const script = (last: number): string =>
    `CREATE USER again; CREATE TABLE t (a INT PRIMARY KEY);\nINSERT INTO t VALUES (1);
     INSERT INTO t VALUES (${last});\nINSERT INTO t VALUES (3);`;
  expect(await importText('again', script(1))).toContain('again.sql line 3: error 1062');
  expect(await rowsOf('SELECT a FROM again.t')).toEqual([{ a: 1 }]);
  await administrator.query('UPDATE again.t SET a = 9');
  expect(await importText('again', script(2))).toContain('IMPORT_TARGET_TAKEN');
  await administrator.query('UPDATE again.t SET a = 1');
  expect(await importText('again', script(2))).toContain(
    'All is there: 3 rows in 1 schema, 1 account',
  );
});

test('neither an input nor a repeated import removes a program that somebody else has written', async () => {
  const script = (last: number): string =>
    `DROP PROCEDURE IF EXISTS p; CREATE PROCEDURE p() DO 1;
     CREATE TABLE t (a INT PRIMARY KEY); INSERT INTO t VALUES (1), (${last});`;
  expect(await importText('programs', script(1))).toContain('error 1062');
  await administrator.query('DROP PROCEDURE programs.p');
  await administrator.query('CREATE PROCEDURE programs.p() SELECT 2 AS n');
  expect(await importText('programs', script(2))).toContain('IMPORT_TARGET_TAKEN');
  await administrator.query('DROP TABLE programs.t');
  for (const text of [script(2), 'DROP DATABASE programs; CREATE DATABASE programs;'])
    expect(await importText('programs', text)).toContain('IMPORT_TARGET_TAKEN');
  expect((await rowsOf('CALL programs.p()'))[0]).toEqual([{ n: 2 }]);
});

test.each([
  ['rotated', "ALTER USER rotated IDENTIFIED BY 'new'"],
  ['revoked', '/* ticket 7 */ REVOKE INSERT ON revoked.* FROM revoked'],
  ['granted', 'GRANT DELETE ON granted.* TO granted'],
])('a repeated import does not undo that an account was %s since', async (name, change) => {
  const script = (last: number): string =>
    `CREATE USER ${name} IDENTIFIED BY 'old'; GRANT INSERT ON ${name}.* TO ${name};
     CREATE TABLE t (a INT PRIMARY KEY); INSERT INTO t VALUES (1), (${last});`;
  const account = (): Promise<unknown> =>
    Array.fromAsync([`SHOW CREATE USER ${name}`, `SHOW GRANTS FOR ${name}`], (sql) => rowsOf(sql));
  expect(await importText(name, script(1))).toContain('error 1062');
  await administrator.query(change);
  const changed = await account();

  const refusal = await importText(name, script(2));

  expect(await account()).toEqual(changed);
  const [, drop = ''] = /IMPORT_TARGET_TAKEN.*run (DROP USER \S+)/.exec(refusal) ?? [];
  expect(drop, refusal).not.toBe('');
  await administrator.query(drop);
  expect(await importText(name, script(1))).toContain('error 1062');
  expect(await importText(name, script(2))).toContain('All is there');
});

test('a grant on a schema whose underscore is escaped works', async () => {
  const script = `CREATE TABLE t (a INT); CREATE USER xdev IDENTIFIED BY 'secret';
    GRANT SELECT ON \`x\\_dev\`.* TO xdev; FLUSH PRIVILEGES;`;
  expect(await importText('x_dev', script)).toContain('All is there');
  const { host, port } = target;
  const xdev = await createConnection({ host, port, user: 'xdev', password: 'secret' });
  expect(await rowsOf('SELECT * FROM x_dev.t', xdev).finally(() => xdev.destroy())).toEqual([]);
});

test('a script that loses its session starts over', async () => {
  await administrator.query("DO GET_LOCK('held', 0)");
  const imported = importText(
    'restarted',
    `CREATE TABLE t (a INT); INSERT INTO t VALUES (1); SET @a = 2;
     DO GET_LOCK('held', 600); INSERT INTO t VALUES (@a);`,
  );
  const waiting = "SELECT id FROM information_schema.processlist WHERE state = 'User lock'";
  const session = await eventually(
    async () => (await rowsOf(waiting))[0] ?? null,
    'the script waits',
  );
  await administrator.query(`KILL ${Object.values(session)[0]}`);
  await administrator.query("DO RELEASE_LOCK('held')");
  expect(await imported).toMatch(/the script starts over.*All is there/s);
  expect(await rowsOf('SELECT a FROM restarted.t')).toEqual([{ a: 1 }, { a: 2 }]);
});

test('a script that loses its session does not start over if somebody else has written meanwhile', async () => {
  await administrator.query("DO GET_LOCK('held', 0)");
  const imported = importText('shared', "CREATE TABLE t (a INT); DO GET_LOCK('held', 600);");
  const waiting = "SELECT id FROM information_schema.processlist WHERE state = 'User lock'";
  const session = await eventually(
    async () => (await rowsOf(waiting))[0] ?? null,
    'the script waits',
  );
  // The write is committed only when the import is about to remove the table.
  for (const sql of [
    'BEGIN',
    'INSERT INTO shared.t VALUES (7)',
    `KILL ${Object.values(session)[0]}`,
  ])
    await administrator.query(sql);
  const locking = "SELECT 1 FROM information_schema.processlist WHERE state LIKE '%metadata lock'";
  await eventually(
    async () => (await rowsOf(locking))[0] ?? null,
    'the import waits for the write',
  );
  await administrator.query('COMMIT');
  await administrator.query("DO RELEASE_LOCK('held')");
  expect(await imported).toMatch(/IMPORT_TARGET_TAKEN.*written to table shared\.t/);
  expect(await rowsOf('TABLE shared.t')).toEqual([{ a: 7 }]);
});
