import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  allowAdoption,
  askCluster,
  contentsOf,
  setUpOneNode,
  untilPrinted,
  Workplace,
} from '../support/adopting.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { binlogEnd, runAt } from '../support/followed-source.ts';
import { connectRoot } from '../support/root-connection.ts';
import { sourcePassword } from '../support/source-server.ts';
import { StockMySql } from '../support/stock-mysql.ts';

// One unusual server without GTIDs is adopted in each of its forms, with kills on the way.

const basePort = basePortOf('cutover') + 80;
const place = new Workplace();
const into = place.path('cluster');
const laterSteps = ['starting MySQL', 'converting', 'recording', 'creating the cluster'];
let source: StockMySql;
let from: string;

beforeAll(async () => {
  const format = [
    '--innodb-page-size=8192',
    '--lower-case-table-names=1',
    '--innodb-data-file-path=ibdata1:12M;ibdata2:12M:autoextend',
  ];
  source = await StockMySql.start({
    options: [
      ...format,
      '--gtid-mode=OFF',
      '--skip-replica-start',
      '--loose-mysql-native-password=ON',
    ],
  });
  from = await allowAdoption(source);
  const [version] = await runAt(source, "SELECT VERSION() LIKE '8.%' AS is_eight");
  const identified = `IDENTIFIED BY '${sourcePassword}'`;
  await runAt(
    source,
    'CREATE DATABASE Shop',
    'USE shop',
    'CREATE TABLE Orders (id INT AUTO_INCREMENT PRIMARY KEY, note TEXT, FULLTEXT (note))',
    "CREATE TABLESPACE shared ADD DATAFILE 'shared.ibd'",
    'CREATE TABLE `größe.x` (id INT) TABLESPACE shared',
    'CREATE TABLE parts (id INT) ROW_FORMAT = COMPRESSED PARTITION BY HASH (id) PARTITIONS 2',
    `CREATE USER clerk IDENTIFIED ${version?.['is_eight'] ? 'WITH mysql_native_password' : ''} BY '${sourcePassword}'`,
    `CREATE USER root ${identified}, dba ${identified}, app ${identified}, binraft ${identified}`,
    'CREATE ROLE mighty',
    'GRANT ALL ON *.* TO root, dba, app, binraft, mighty WITH GRANT OPTION',
    'GRANT ALL ON mysql.* TO dba',
    'GRANT PROXY ON root@localhost TO dba',
    'GRANT mighty TO dba',
    'SET DEFAULT ROLE mighty TO dba',
    'GRANT SELECT, INSERT, UPDATE, TRIGGER ON `sh%`.* TO clerk',
    "CREATE FUNCTION whose () RETURNS TEXT NO SQL RETURN CONCAT('é ', CURRENT_USER())",
    'GRANT EXECUTE ON FUNCTION whose TO clerk',
    'CREATE VIEW inner_view AS SELECT whose() AS who',
    'CREATE DEFINER = clerk VIEW outer_view AS SELECT who FROM inner_view',
    "CREATE TRIGGER z BEFORE INSERT ON orders FOR EACH ROW SET NEW.note = 'first'",
    "CREATE DEFINER = clerk TRIGGER a BEFORE INSERT ON orders FOR EACH ROW SET NEW.note = CONCAT(NEW.note, ' second')",
    "CREATE EVENT tidy ON SCHEDULE EVERY 1 DAY STARTS '2035-01-01' DO DELETE FROM orders",
    'CREATE DEFINER = dba PROCEDURE report () BEGIN CREATE TEMPORARY TABLE t (id INT) ENGINE = MEMORY; END',
    'CREATE EVENT mysql.hidden ON SCHEDULE EVERY 1 DAY DO DO 0',
    'CREATE PROCEDURE sys.backdoor () SET GLOBAL read_only = OFF',
    'INSERT INTO orders () VALUES ()',
    'SET PERSIST div_precision_increment = 8, PERSIST sync_binlog = 7',
    "INSTALL PLUGIN auth_socket SONAME 'auth_socket.so'",
    'CREATE USER ops@localhost IDENTIFIED WITH auth_socket',
    "INSTALL COMPONENT 'file://component_validate_password'",
    "CREATE SERVER remote FOREIGN DATA WRAPPER mysql OPTIONS (USER 'nobody')",
    'CREATE RESOURCE GROUP batch TYPE = USER',
    ...['', 'upstream'].map(
      (name) =>
        `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = ${source.port}, SOURCE_DELAY = 3600 FOR CHANNEL '${name}'`,
    ),
    'CREATE DATABASE closed',
    'CREATE VIEW closed.one AS SELECT 1',
    'ALTER SCHEMA closed READ ONLY = 1',
  );
});

afterAll(async () => {
  await source?.[Symbol.asyncDispose]();
  place[Symbol.dispose]();
});

/** Sets up a new cluster of one node, and returns the command that adopts into it. */
function adopting(...args: readonly string[]): readonly string[] {
  setUpOneNode(into, basePort);
  return ['adopt', ...args, '--into', into];
}

function startCluster(): Promise<BinraftCluster> {
  return BinraftCluster.start({
    basePort,
    directory: into,
    nodeCount: 1,
    isPatient: true,
    isFirstStart: true,
  });
}

function importing(cluster: BinraftCluster, ...flags: readonly string[]): readonly string[] {
  return ['import', from, ...flags, '--admin', String(cluster.node('n1').adminPort)];
}

async function killWhileCopying(args: readonly string[]): Promise<string> {
  const adopt = place.start([...args, '--max-rate', '5']);
  await untilPrinted(adopt, /copying +[1-9]\d%/);
  adopt.child.kill('SIGKILL');
  await adopt.ended;
  return adopt.output;
}

function expectNotes(output: string): void {
  const notes = [
    'plugin auth_socket',
    'component file://component_validate_password',
    "replication channel 'upstream'",
    'persisted setting sync_binlog',
    'root@%: not imported',
    'app@%: the account already exists',
    'dba@%.* lacks SHUTDOWN',
    'ops@localhost: locked',
    'event shop.tidy: disabled',
    'procedure sys.backdoor',
    'the administrator instead of root@localhost',
  ];
  expect(
    notes.filter((note) => !new RegExp(note).test(output)),
    output,
  ).toEqual([]);
}

async function expectRules(cluster: BinraftCluster): Promise<void> {
  const ask = (sql: string, user?: string) => askCluster(cluster, sql, user);
  const privileged = await ask(
    `SELECT CONCAT(User, '@', Host) AS name FROM mysql.user u WHERE User NOT LIKE 'mysql.%'
     AND ('Y' IN (Super_priv, Reload_priv, File_priv) OR EXISTS (SELECT 1 FROM mysql.global_grants g
       WHERE (g.USER, g.HOST) = (u.User, u.Host) AND PRIV REGEXP 'VARIABLES|SYSTEM_USER')) ORDER BY 1`,
  );
  expect(privileged.map(({ name }) => name)).toEqual([
    'binraft@127.0.0.1',
    'binraft@localhost',
    'root@localhost',
  ]);
  expect(JSON.stringify(await ask('SHOW GRANTS', 'dba'))).toMatch(
    /REVOKE INSERT, UPDATE[^"]* ON `mysql`/,
  );
  for (const user of ['root', 'app']) await expect(ask('DO 0', user)).rejects.toThrow();
  (await connectRoot(cluster.node('n1'))).destroy();
  await ask('CALL shop.report()');
  expect(await ask("SHOW GLOBAL STATUS LIKE 'Innodb_redo_log_enabled'")).toMatchObject([
    { Value: 'ON' },
  ]);
  for (const rows of [
    ...['mysql.plugin', 'mysql.servers', "mysql.proxies_priv WHERE User = 'dba'"],
    "mysql.component WHERE component_urn LIKE '%validate%'",
    "mysql.role_edges WHERE FROM_HOST = 'localhost'",
    'mysql.slave_relay_log_info WHERE Sql_delay > 0',
    "information_schema.events WHERE status <> 'DISABLED'",
    "information_schema.routines WHERE definer LIKE 'root%'",
  ])
    expect(await ask(`SELECT * FROM ${rows}`), rows).toEqual([]);
  expect(await ask('SELECT * FROM SHOP.Outer_View', 'clerk')).toEqual([
    { who: 'é administrator@%' },
  ]);
  expect(
    await ask("SELECT id FROM shop.orders WHERE id = 1 AND MATCH (note) AGAINST ('second')"),
  ).toHaveLength(1);
  expect(await ask('SELECT @@innodb_page_size AS page, 1 / 3 AS third')).toEqual([
    { page: 8192, third: '0.33333333' },
  ]);
}

/** The comparison of the import covers all rows and definitions, and the order of triggers. */
async function expectFollowed(cluster: BinraftCluster, ...flags: readonly string[]): Promise<void> {
  await runAt(source, 'INSERT INTO shop.orders () VALUES ()');
  const following = place.start(importing(cluster, '--until-cutover', ...flags));
  await untilPrinted(following, /the checksums|Differences:\n./);
  following.child.kill('SIGKILL');
  expect(following.output).toContain('the checksums of 3 of 3 tables equal');
  expect(await askCluster(cluster, 'TABLE shop.orders')).toEqual(
    await runAt(source, 'TABLE shop.orders'),
  );
}

test('a running server is adopted by the rules of an import, after a kill at each step', async () => {
  const args = adopting(from, '--ssl-ca', join(source.dataDirectory, 'ca.pem'));
  expectNotes(await killWhileCopying(args));
  for (const step of ['verifying', ...laterSteps]) await place.run(args, step);
  expect(await place.run(args)).not.toContain('fetching');
  expect(await place.run(args)).toContain('has the data');
  await using cluster = await startCluster();
  expect(await place.run(args, 1)).toContain('has run already');
  await expectRules(cluster);
  expect(await place.run(importing(cluster), 1)).toContain('IMPORT_TARGET_TAKEN');
  expect(await place.run(importing(cluster, '--follow', '--check'))).toContain(
    'the adopted data is the copy',
  );
  await expectFollowed(cluster);

  await askCluster(cluster, 'DELETE FROM binraft_import.followed');
  for (const flags of [[], ['--follow']])
    expect(await place.run(importing(cluster, ...flags), 1)).toContain(
      'does not remove adopted data',
    );
});

test('a clone that was made under writes is adopted, and followed unless it is in use', async () => {
  const clone = place.path('clone');
  const open = await source.connect();
  for (const sql of ['BEGIN', 'INSERT INTO shop.parts VALUES (1)']) await open.query(sql);
  const cloned = runAt(source, `CLONE LOCAL DATA DIRECTORY = '${clone}'`);
  while (!(await Promise.race([cloned, null])))
    await runAt(source, 'INSERT INTO shop.parts VALUES (2)');
  await open.query('COMMIT').finally(() => open.destroy());
  const before = contentsOf(clone);
  await place.run(adopting(clone, '--mysql-option', 'div_precision_increment=8'));
  expect(contentsOf(clone)).toEqual(before);
  await using cluster = await startCluster();
  await expectRules(cluster);
  await askCluster(cluster, 'INSERT INTO shop.parts VALUES (3)');
  await askCluster(cluster, 'DELETE FROM shop.parts WHERE id = 3');
  expect(await place.run(importing(cluster, '--follow'), 1)).toContain(
    'written to shop in the cluster since the adoption',
  );
  await expectFollowed(cluster, '--force');
});

test("a stopped server's directory is copied without a change, and that server is followed", async () => {
  await runAt(source, 'ALTER INSTANCE DISABLE INNODB REDO_LOG');
  await source.stop();
  const before = contentsOf(source.dataDirectory);
  const args = adopting(source.dataDirectory);
  expectNotes(await killWhileCopying(args));
  await place.run(args);
  expect(contentsOf(source.dataDirectory)).toEqual(before);
  await source.restart();
  await runAt(source, 'ALTER INSTANCE ENABLE INNODB REDO_LOG');
  await using cluster = await startCluster();
  await expectRules(cluster);
  await expectFollowed(cluster);
});

// XtraBackup itself does not run here. Like its result, this has no binlog, redo log or identity.
test('a prepared backup is taken over after a kill at each step, and followed by its GTIDs', async () => {
  const modes = ['OFF_PERMISSIVE', 'ON_PERMISSIVE', 'ON'].map(
    (mode) => `SET PERSIST gtid_mode = ${mode}`,
  );
  await runAt(source, ...modes, 'INSERT INTO shop.parts VALUES (4)');
  const [executed] = await runAt(source, 'SELECT @@gtid_executed AS gtids');
  await source.stop();
  const backup = place.path('backup');
  cpSync(source.dataDirectory, backup, {
    recursive: true,
    filter: (path) => !/\/(?:binlog\.|auto\.cnf|#ib_)/.test(path),
  });
  writeFileSync(join(backup, 'xtrabackup_checkpoints'), 'backup_type = full-prepared\n');
  writeFileSync(
    join(backup, 'xtrabackup_binlog_info'),
    `replica-bin.000007\t197\t${executed?.['gtids']}\n`,
  );
  writeFileSync(join(backup, 'ibtmp1'), '');
  await source.restart();
  const args = adopting(backup, '--take-over');
  for (const step of ['fetching', 'verifying', 'removing', ...laterSteps])
    await place.run(args, step);
  await place.run(args);
  expect(existsSync(join(backup, 'mysql.ibd'))).toBe(false);
  await using cluster = await startCluster();
  await expectRules(cluster);
  await expectFollowed(cluster);
});

test('a statement that MySQL refuses is kept in a file, and a purged binlog costs no data', async () => {
  await runAt(
    source,
    'GRANT root@localhost, root TO clerk',
    'GRANT `mysql.session`@localhost TO dba',
  );
  expect(await place.run(adopting(from), 1)).toMatch(
    /role root@localhost of clerk.*privileges of clerk@%.*ADOPT_INCOMPLETE/s,
  );
  expect(readFileSync(join(into, 'n1/not-adopted.sql'), 'utf8')).toContain('GRANT `root`');
  await runAt(source, 'INSERT INTO shop.parts VALUES (5)', 'FLUSH BINARY LOGS');
  await runAt(source, `PURGE BINARY LOGS TO '${(await binlogEnd(source)).file}'`);
  await using cluster = await startCluster();
  expect(await place.run(importing(cluster, '--follow'), 1)).toContain(
    'does not continue the adopted data',
  );
  await expectRules(cluster);
});
