import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import type { ClusterChecksums } from '../../cli/backup/cluster-checksums.ts';
import { compareAtEach } from '../../cli/backup/prove.ts';
import { type RestoreSource, restore } from '../../cli/restore/restoration.ts';
import type { MySqlOptions, OptionSources } from '../../cli/restore/restore-options.ts';
import { checksumTable } from '../../mysql-bridge/consistency/compare/table-checksum.ts';
import type { SqlAsk } from '../../mysql-bridge/consistency/compare/table-shape.ts';
import { readLog } from '../../mysql-bridge/replication/ledger/log-reader.ts';
import { parseDecision } from '../../mysql-bridge/replication/replay/decisions/decision.ts';
import type { SqlRow } from '../../mysql-bridge/server/connection/sql-session.ts';
import { BackupWriter } from '../../node/backup/backup-writer.ts';
import { recordedOptions } from '../../node/config/recorded-options.ts';
import { logIndex } from '../../raft/core/types.ts';
import { memoryStore } from '../node/backup/memory-store.ts';
import { mysqldOfSeries } from '../run/other-mysql.ts';
import { lowPort } from '../support/low-port.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { clock, startPrimary, startSource, type TestSource } from './source-support.ts';

// Restores from a log in memory. Only MySQL 8.4 has the option mysql_native_password.

vi.stubEnv('BINRAFT_MYSQLD', mysqldOfSeries('8.4'));
const scratch = mkdtempSync(join(tmpdir(), 'binraft-restore-feed-'));

afterAll(() => {
  vi.unstubAllEnvs();
  rmSync(scratch, { recursive: true, force: true });
});

async function logOf(sql: string, options: MySqlOptions = {}): Promise<TestSource> {
  await using primary = await startPrimary(1, options);
  await (await primary.connect()).query(sql);
  const source = await startSource(primary);
  await source.append(primary);
  return source;
}

/** A restored server also uses the next port. */
async function portPair(): Promise<number> {
  const port = await lowPort();
  return (await lowPort()) === port + 1 ? port : await portPair();
}

async function restoreInto(
  name: string,
  { ledger, raft }: TestSource,
  { known = {}, given = {} }: Partial<OptionSources>,
  more: Partial<RestoreSource> = {},
): Promise<void> {
  const restored = await restore(
    {
      starts: [null],
      decisions: [],
      clusterId: 'test',
      options: { known, given, origin: 'the backup' },
      mysqlSeries: '8.4',
      wanted: ledger.committed,
      open: vi.fn(),
      logFrom: () => raft,
      ...more,
    },
    { directory: join(scratch, name), port: await portPair() },
    {
      terminal: { hasColours: false, line: vi.fn(), progress: vi.fn() },
      clock,
      findMySql: testInstallation,
    },
    AbortSignal.timeout(180_000),
  );
  await restored[Symbol.asyncDispose]();
}

test('a restore gets the option that an account needs, or says how to give it', async () => {
  const given = { mysql_native_password: 'ON' };
  await using log = await logOf(
    "CREATE USER a IDENTIFIED WITH mysql_native_password BY 'a'",
    given,
  );

  await restoreInto('new', log, { known: recordedOptions({ ...given, of_another_series: 1 }) });

  await expect(restoreInto('old', log, {})).rejects.toThrow(
    '--mysql-option mysql_native_password=ON',
  );
  await restoreInto('old', log, { given });
});

test('doubts about restored tables are refused on every run, until they are accepted', async () => {
  // No leader has added the time zone to this log, as in a backup of version 0.7.0.
  await using log =
    await logOf(`CREATE DATABASE d; USE d; CREATE TABLE plain (n INT, m INT AS (n + 1));
    CREATE TABLE thirds (n INT PRIMARY KEY, v TEXT AS (n / 3) STORED);
    CREATE TABLE visit (at TIMESTAMP NULL, INDEX ((DATE(at))));
    BEGIN; INSERT INTO thirds (n) VALUES (1); INSERT INTO visit VALUES (NULL), (NOW()); COMMIT`);
  const attempt = (more: Partial<RestoreSource>, known: MySqlOptions | null = null) =>
    restoreInto('doubts', log, { known }, more);
  const accepted = ['guessed-rows'] as const;

  await expect(attempt({})).rejects.toThrow(
    /d.visit .*d.thirds .*--accept guessed-rows --accept unc/s,
  );
  await expect(attempt({}, {})).rejects.toThrow(/d.visit .*with --accept guessed-rows$/s);
  await expect(
    attempt({ accepted, optionsChangedAfter: () => ['div_precision_increment'] }, {}),
  ).rejects.toThrow(
    'd.thirds has values that depend on div_precision_increment, which was changed',
  );
  await attempt({ usedTables: [{ schema: 'd', name: 'plain' }] });
  await attempt({ accepted: [...accepted, 'uncertain-options'] });
});

test('--skip is refused for a transaction that the directory has applied without it', async () => {
  await using log = await logOf('CREATE DATABASE d; CREATE DATABASE e');
  const gtid = log.ledger.committed.toString().replace(/:.*-/, ':');
  const given = [parseDecision(gtid, null)];
  const skipping = { given, decisions: given };

  await restoreInto('skipped', log, {}, skipping);
  await restoreInto('skipped', log, {}, skipping);
  await restoreInto('applied', log, {});
  await expect(restoreInto('applied', log, {}, skipping)).rejects.toThrow('give a new directory');
});

test('a transaction of 32 MiB is restored from a log that is read at 2 MiB/s', async () => {
  await using log = await logOf(`CREATE DATABASE d;
    CREATE TABLE d.t (id INT PRIMARY KEY, note LONGTEXT);
    INSERT INTO d.t VALUES (1, REPEAT('x', 32 * 1024 * 1024))`);
  const read = log.raft.read.bind(log.raft);
  log.raft.readCount = 0;
  log.raft.read = async (range) => {
    const entries = await read(range);
    await clock.delay(entries.reduce((ms, { payload }) => ms + payload.length / 2097, 0));
    return entries;
  };

  await restoreInto('slow', log, {});

  // Once by the ledger, and once by the feed.
  expect(log.raft.readCount).toBeLessThan(2.5 * log.raft.status.lastIndex);
});

test('a proof compares several log indexes on one server, and finds a difference at the last', async () => {
  await using primary = await startPrimary(1, {});
  const app = await primary.connect();
  await using log = await startSource(primary);
  const table = { schema: 'd', name: 't' };
  const range = { after: null, upTo: null };
  const views: ClusterChecksums[] = [];
  await app.query('CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY)');
  const ask: SqlAsk = async (sql) => (await app.query(sql))[0] as SqlRow[];
  for (const sql of [
    'INSERT INTO d.t VALUES (1)',
    'DO 0',
    'ALTER TABLE d.t ADD n INT',
    'UPDATE d.t SET n = 2',
  ]) {
    await app.query(sql);
    await log.append(primary);
    const index = log.raft.status.commitIndex;
    await log.ledger.caughtUpTo(index);
    views.push({
      node: 'n1',
      isOfReplica: false,
      point: { index, gtids: log.ledger.committed.toString() },
      definitions: [],
      ranges: [
        {
          table,
          range,
          text: sql.startsWith('UPDATE') ? 'other' : (await checksumTable(ask, table)).text,
        },
      ],
    });
  }
  const writer = await BackupWriter.open({ store: memoryStore(new Map()), clusterId: 'test' });
  const last = log.raft.status.commitIndex;
  for await (const entries of readLog(log.raft, { first: logIndex(1), last }))
    for (const entry of entries) await writer.add(entry);
  await writer.save(null);
  const location = { directory: join(scratch, 'proof'), port: await portPair() };
  const terminal = { hasColours: false, line: vi.fn(), progress: vi.fn() };
  const shell = { terminal, clock, findMySql: testInstallation };

  const proof = compareAtEach(
    views,
    { backup: writer.backup, location },
    shell,
    AbortSignal.timeout(180_000),
  );

  await expect(proof).rejects.toThrow(`log index ${last}, the content of d.t differs`);
  expect(terminal.line.mock.calls.join().match(/starting MySQL/g)).toHaveLength(1);
});

test('generated values whose time zone can be inferred are no doubt', async () => {
  await using log = await logOf(`CREATE DATABASE d; USE d; CREATE TABLE first (id INT PRIMARY KEY);
    CREATE TABLE visit (id INT PRIMARY KEY, at TIMESTAMP NULL, day DATE AS (DATE(at)) STORED, INDEX (day));
    SET time_zone = '+09:00'; BEGIN; INSERT INTO first VALUES (1);
    INSERT INTO visit (id, at) VALUES (1, '2027-01-31 03:00'), (2, NULL); COMMIT;
    UPDATE visit SET at = '2027-02-01 01:00'; DELETE FROM visit WHERE id = 1`);

  await expect(restoreInto('inferred', log, {})).resolves.toBeUndefined();
});
