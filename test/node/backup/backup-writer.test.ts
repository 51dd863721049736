import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { emptyRecord, LedgerState } from '../../../mysql-bridge/replication/ledger/ledger-state.ts';
import { readLog } from '../../../mysql-bridge/replication/ledger/log-reader.ts';
import { BackupLog } from '../../../node/backup/backup-log.ts';
import { BackupWriter } from '../../../node/backup/backup-writer.ts';
import { findBackup, openBackup } from '../../../node/backup/open-backup.ts';
import { directoryStore } from '../../../node/backup/store/directory-store.ts';
import { verifyStoredBackup } from '../../../node/backup/verify.ts';
import type { Entry } from '../../../raft/core/entry.ts';
import { logIndex } from '../../../raft/core/types.ts';
import { buildLog, steps } from '../../mysql-bridge/replication/ledger/log-arbitrary.ts';
import { eventPayload } from '../../mysql-bridge/replication/source/dump-fixtures.ts';

// In memory where possible: these tests sync thousands of small files, and cut no power.
const parent = process.env['TMPDIR'] ?? (existsSync('/dev/shm') ? '/dev/shm' : tmpdir());
const scratch = mkdtempSync(join(parent, 'binraft-archive-'));
let directories = 0;

afterAll(() => rmSync(scratch, { recursive: true, force: true }));

function newDirectory(): string {
  directories += 1;
  return join(scratch, String(directories));
}

/** Segments of a few entries each. */
const small = { clusterId: 'shop', segmentBytes: 1500 };

async function write(
  directory: string,
  entries: readonly Entry[],
  completeAtMs: number | null = 1000,
): Promise<void> {
  const writer = await BackupWriter.open({ store: directoryStore(directory), ...small });
  for (const entry of entries.slice(writer.ledger.index)) await writer.add(entry);
  await writer.save(completeAtMs);
}

async function readBack(directory: string): Promise<readonly Entry[]> {
  const backup = await openBackup(directoryStore(directory));
  const last = logIndex(backup.segments.at(-1)?.last ?? 0);
  const found: Entry[] = [];
  const log = new BackupLog(backup, last);
  for await (const entries of readLog(log, { first: logIndex(1), last })) found.push(...entries);
  return found;
}

const verify = async (directory: string): ReturnType<typeof verifyStoredBackup> =>
  await verifyStoredBackup(await openBackup(directoryStore(directory)), () => undefined);

/** Twenty transactions, and then one of three fragments. */
const { entries: twenty } = buildLog(
  [...Array.from({ length: 20 }, () => ({ fragments: 1 })), { fragments: 3 }].map(
    ({ fragments }) => ({
      ...({ kind: 'transaction', fragments } as const),
      server: '11111111-1111-1111-1111-111111111111',
    }),
  ),
  eventPayload,
);

test('a backup holds the log without gaps or duplicates, wherever its writer was killed', async () => {
  const life = fc.record({ added: fc.nat(12), unsaved: fc.nat(5) });
  const lives = fc.array(life, { maxLength: 5 });
  await fc.assert(
    fc.property(steps, lives, async (plan, kills) => {
      const { entries } = buildLog(plan, eventPayload);
      const directory = newDirectory();
      for (const { added, unsaved } of kills) {
        const writer = await BackupWriter.open({ store: directoryStore(directory), ...small });
        const rest = entries.slice(writer.ledger.index);
        for (const entry of rest.slice(0, added)) await writer.add(entry);
        await writer.save(null);
        for (const entry of rest.slice(added, added + unsaved)) await writer.add(entry);
      }
      await write(directory, entries);
      expect(await readBack(directory)).toEqual(entries);
      const ledger = new LedgerState(emptyRecord(4), { markEntries: 9, markBytes: 9, marksMax: 4 });
      for (const entry of entries) ledger.take(entry);
      const report = await verify(directory);
      expect(report).toMatchObject({ faults: [], restorableTo: entries.length });
      expect(report.transactions).toBe(ledger.committed.count);
      rmSync(directory, { recursive: true });
    }),
    { numRuns: 40 },
  );
});

test('the files of a backup are readable only by their owner', async () => {
  const directory = newDirectory();
  await write(directory, twenty);
  const files = readdirSync(directory);
  expect(files.length).toBeGreaterThan(6);
  expect(statSync(directory).mode & 0o777).toBe(0o700);
  expect(files.filter((name) => (statSync(join(directory, name)).mode & 0o077) !== 0)).toEqual([]);
});

test('a damaged segment is reported, and the log before it can be restored', async () => {
  const directory = newDirectory();
  await write(directory, twenty);
  const { segments } = await openBackup(directoryStore(directory));
  const [first, second] = segments;
  const path = join(directory, `${String(second?.first).padStart(15, '0')}.log`);
  const bytes = readFileSync(path);
  bytes[100] = (bytes[100] ?? 0) ^ 1;
  writeFileSync(path, bytes);

  const report = await verify(directory);
  expect(report.faults).toHaveLength(1);
  expect(report.faults[0]).toMatchObject({ from: second?.first, to: second?.last });
  expect(report.faults[0]?.what).toContain(`${basename(path)} is damaged`);
  expect(report.restorableTo).toBe(first?.last);
});

test.each([
  ['a piece in the middle', (names: readonly string[]) => names[2]],
  ['the newest piece', (names: readonly string[]) => names.at(-1)],
])('%s that is missing is noticed', async (_, choose) => {
  const directory = newDirectory();
  await write(directory, twenty);
  const manifests = readdirSync(directory).filter((name) => /^\d+\.json$/.test(name));
  const gone = choose(manifests.sort()) ?? '';
  rmSync(join(directory, gone));
  rmSync(join(directory, gone.replace('json', 'log')));

  const { faults, restorableTo } = await verify(directory);
  expect(faults.map(({ from, what }) => [from, what])).toEqual([
    [Number(gone.slice(0, 15)), `${gone.slice(0, 15)} is missing`],
  ]);
  expect(restorableTo).toBe(Number(gone.slice(0, 15)) - 1);
  // The log goes on after a gap, but not after a lost end.
  const opened = BackupWriter.open({ store: directoryStore(directory), ...small });
  if (faults[0]?.to === null)
    await expect(opened).rejects.toMatchObject({ code: 'BACKUP_DAMAGED' });
  else expect((await opened).backup.faults).toEqual(faults);
});

test("a directory with another cluster's backup, or with other files, is refused and left unchanged", async () => {
  const directory = newDirectory();
  await write(directory, twenty);
  const other = { store: directoryStore(directory), clusterId: 'other' };
  await expect(BackupWriter.open(other)).rejects.toMatchObject({ code: 'BACKUP_FOREIGN' });
  const manifest = join(scratch, 'note');
  writeFileSync(manifest, 'mine');
  await expect(
    BackupWriter.open({ ...small, store: directoryStore(scratch) }),
  ).rejects.toMatchObject({
    code: 'BACKUP_FOREIGN',
  });
  expect(readFileSync(manifest, 'utf8')).toBe('mine');
  expect(await findBackup(directoryStore(join(scratch, 'nothing')))).toBe(null);
});
