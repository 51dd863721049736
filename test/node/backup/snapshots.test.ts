import { readdirSync } from 'node:fs';
import { Readable } from 'node:stream';
import { expect, test, vi } from 'vitest';
import { utf8 } from '../../../base/bytes.ts';
import { crc32 } from '../../../base/crc32.ts';
import { restoreAdvice } from '../../../cli/backup/restore-warnings.ts';
import { runList } from '../../../cli/backup/run-list.ts';
import { runVerify } from '../../../cli/backup/run-verify.ts';
import { findRestorePoint } from '../../../cli/restore/find-restore-point.ts';
import { timeText } from '../../../cli/text/time-text.ts';
import { formatGtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import { barrierName } from '../../../mysql-bridge/storage/snapshot/core/snapshot-trust.ts';
import { startsFor } from '../../../node/backup/backup-layout.ts';
import {
  backUpSnapshot,
  openBackupSnapshot,
  readWhole,
  snapshotName,
} from '../../../node/backup/backup-snapshot.ts';
import { BackupWriter } from '../../../node/backup/backup-writer.ts';
import { firstOfSegment } from '../../../node/backup/manifests.ts';
import { openBackup } from '../../../node/backup/open-backup.ts';
import { isWorthCopying, isWorthRequesting, retained } from '../../../node/backup/retention.ts';
import { directoryStore } from '../../../node/backup/store/directory-store.ts';
import { withEncryption } from '../../../node/backup/store/encrypted-store.ts';
import { verifyStoredBackup } from '../../../node/backup/verify.ts';
import { gtidOf } from '../../mysql-bridge/replication/ledger/log-arbitrary.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { entries, snapshotAt } from './numbered-log.ts';

// Backups with snapshots. Transaction n is at log index n, and committed in second 10 n.

async function addSnapshot(writer: BackupWriter, index: number): Promise<void> {
  const stored = await backUpSnapshot(writer.backup.store, snapshotAt(index), () => undefined);
  await writer.updateIdentity(({ snapshots }) => ({ snapshots: [...snapshots, stored] }));
}

/** Adds a snapshot at index `from`, and the log after it up to `to`, entry by entry. */
async function addStretch(path: string, from: number, to: number): Promise<BackupWriter> {
  const open = () =>
    BackupWriter.open({ store: directoryStore(path), clusterId: 'shop', segmentBytes: 400 });
  const first = await open();
  await addSnapshot(first, from);
  await first.skipToSnapshot(snapshotAt(from).manifest);
  const writer = await open();
  for (const entry of entries.slice(from, to)) {
    await writer.add(entry);
    await writer.save(10_000 * entry.index + 5000);
  }
  return writer;
}

/** The last index, and the snapshots that lead there. */
async function wayTo(path: string, second: number): Promise<string> {
  const backup = await openBackup(directoryStore(path));
  const { last } = await findRestorePoint(backup, { kind: 'to-time', ms: 1000 * second });
  return `${last} from ${startsFor(last, backup.segments, backup.identity).map((start) => start?.index)}`;
}

async function verified(path: string) {
  return await verifyStoredBackup(await openBackup(directoryStore(path)), () => undefined);
}

test('a backup whose next entry was compacted continues from a snapshot, and cannot restore the gap', async () => {
  using directory = temporaryDirectory();
  await addStretch(directory.path, 2, 8);
  const { backup } = await addStretch(directory.path, 14, 20);

  expect(await verified(directory.path)).toMatchObject({
    faults: [],
    spans: [{ end: { last: 8 } }, { end: { last: 20 } }],
  });
  expect(await wayTo(directory.path, 84)).toBe('8 from 2');
  expect(await wayTo(directory.path, 155)).toBe('15 from 14');
  expect(await findRestorePoint(backup, { kind: 'before', statement: 'DROP TABLE t17' })).toEqual({
    last: 16,
  });
  for (const second of [15, 110])
    await expect(wayTo(directory.path, second)).rejects.toThrow('does not cover');
  const inGap = { kind: 'to-gtid', gtid: formatGtid(gtidOf(11)) } as const;
  await expect(findRestorePoint(backup, inGap)).rejects.toThrow('only in a snapshot');
});

test('a restore never starts from a snapshot with later transactions, and tries untrusted ones last', async () => {
  using directory = temporaryDirectory();
  const writer = await addStretch(directory.path, 2, 12);
  await addSnapshot(writer, 10);

  expect(await wayTo(directory.path, 105)).toBe('10 from 2');
  expect(await wayTo(directory.path, 115)).toBe('11 from 10,2');
  await writer.updateIdentity(({ snapshots }) => ({
    snapshots: snapshots.map((one) => ({ ...one, takenBy: `n${one.index}` })),
    suspicions: { n10: '2030-01-01T00:00:00.000Z' },
  }));
  expect(await wayTo(directory.path, 115)).toBe('11 from 2,10');
});

test('no restore replays a statement that replicas could not, and the next snapshot is copied for that', async () => {
  using directory = temporaryDirectory();
  const writer = await addStretch(directory.path, 2, 12);
  const offered = { ...snapshotAt(10).manifest, bytes: 1e9 };
  expect(isWorthCopying(offered, writer.backup)).toBe(false);

  const suspicions = { [barrierName({ first: 7, last: 8 })]: '2030-01-01T00:00:00.000Z' };
  await writer.updateIdentity(() => ({ suspicions }));

  expect(isWorthCopying(offered, writer.backup)).toBe(true);
  await addSnapshot(writer, 10);
  expect(await wayTo(directory.path, 65)).toBe('6 from 2');
  expect(await wayTo(directory.path, 75)).toBe('7 from ');
  expect(await wayTo(directory.path, 115)).toBe('11 from 10');
});

test('after a failed test restore, the next snapshot is copied', async () => {
  using directory = temporaryDirectory();
  const writer = await addStretch(directory.path, 2, 12);

  await writer.updateIdentity(() => ({ proofFailure: 'an object is missing' }));

  const isWanted = (index: number): boolean =>
    isWorthCopying({ ...snapshotAt(index).manifest, bytes: 1e9 }, writer.backup);
  expect([2, 10].map(isWanted)).toEqual([false, true]);
});

test('a snapshot is requested weekly, daily after a failed test restore, and at once after a replay barrier', async () => {
  using directory = temporaryDirectory();
  const writer = await addStretch(directory.path, 2, 12);
  const newestMs = Date.parse(snapshotAt(2).manifest.takenAt);
  const isDueAfter = (age: number): boolean => {
    const takenAt = new Date(newestMs + age * 24 * 3_600_000).toISOString();
    return isWorthRequesting({ ...snapshotAt(12).manifest, takenAt, bytes: 1e9 }, writer.backup);
  };
  const days = [0.5, 1, 7];

  expect(days.map(isDueAfter)).toEqual([false, false, true]);
  await writer.updateIdentity(() => ({ proofFailure: 'an object is missing' }));
  expect(days.map(isDueAfter)).toEqual([false, true, true]);
  const suspicions = { [barrierName({ first: 7, last: 8 })]: '2030-01-01T00:00:00.000Z' };
  await writer.updateIdentity(() => ({ suspicions }));
  expect(days.map(isDueAfter)).toEqual([true, true, true]);
});

test('the listing has the spans and snapshots, and reads neither the log nor a snapshot', async () => {
  using directory = temporaryDirectory();
  await addStretch(directory.path, 2, 8);
  const { store } = (await addStretch(directory.path, 14, 20)).backup;
  const get = vi.spyOn(store, 'get');
  const terminal = { hasColours: false, line: vi.fn(), progress: vi.fn() };

  await runList(store, { isJson: true }, { terminal });
  await runList(store, { isJson: false }, { terminal });

  const [json, text] = terminal.line.mock.calls.flat();
  const second = (count: number): string => new Date(1000 * count).toISOString();
  expect(JSON.parse(json)).toMatchObject({
    spans: [
      { since: second(21), until: second(85) },
      { since: second(141), until: second(205) },
    ],
    snapshots: [
      { index: 2, bytes: 9 },
      { index: 14, bytes: 10 },
    ],
    faults: [],
  });
  expect(text).toContain(`${timeText(second(141))}  ${timeText(second(205))}`);
  expect(get.mock.calls.flat().filter((name) => /^snapshot|log$/.test(name))).toEqual([]);
});

test('the advice to restore an encrypted backup asks for its key', async () => {
  using directory = temporaryDirectory();
  const { backup } = await addStretch(directory.path, 2, 12);
  using empty = temporaryDirectory();
  const store = await withEncryption(directoryStore(empty.path), 'secret');

  expect(restoreAdvice({ ...backup, store })).toContain(`${empty.path} --key-file FILE --into DIR`);
});

test('verify and list promise no restore, and name what is known to prevent one', async () => {
  using directory = temporaryDirectory();
  const writer = await addStretch(directory.path, 2, 12);
  const suspicions = { [barrierName({ first: 7, last: 8 })]: '2030-01-01T00:00:00.000Z' };
  await writer.updateIdentity(() => ({ suspicions, proofFailure: 'error 1032' }));
  const { store } = writer.backup;
  const newTerminal = () => ({ hasColours: false, line: vi.fn(), progress: vi.fn() });
  const [verifying, listing] = [newTerminal(), newTerminal()];

  expect(await runVerify(store, { terminal: verifying })).toBe(1);
  await runList(store, { isJson: false }, { terminal: listing });

  for (const { line } of [verifying, listing]) {
    const text = line.mock.calls.join('\n');
    expect(text).not.toMatch(/can restore|restorable/);
    expect(text).toContain(`restore ${directory.path} --into DIR`);
    expect(text).toContain('could not replay the log from index 7');
    expect(text).toContain('the last proof failed: error 1032');
  }
});

test('retention keeps what the retained restore points need, and eventually removes the rest', async () => {
  using directory = temporaryDirectory();
  const writer = await addStretch(directory.path, 2, 20);
  for (const index of [7, 12, 17]) await addSnapshot(writer, index);

  for (let second = 35; second <= 205; second += 10) {
    const kept = retained(writer.backup, 1000 * second);
    if (kept !== null) await writer.updateIdentity(() => kept).then(() => writer.sweep());
    expect(await wayTo(directory.path, second)).toMatch(
      new RegExp(`^${(second - 5) / 10} from \\d`),
    );
  }

  expect(await verified(directory.path)).toMatchObject({
    faults: [],
    damagedSnapshots: [],
    restorableTo: 20,
  });
  const names = readdirSync(directory.path);
  expect(names.filter((name) => name.startsWith('snapshot.'))).toHaveLength(3);
  expect(names.filter((name) => (firstOfSegment(name) ?? 99) < 15)).toEqual([]);
});

test('a damaged snapshot is named, each object is read once, and a later snapshot still restores', async () => {
  using directory = temporaryDirectory();
  const writer = await addStretch(directory.path, 2, 12);
  await addSnapshot(writer, 10);
  const { store } = writer.backup;
  const name = `${snapshotName(snapshotAt(2).manifest)}.0.zst`;
  await store.put(name, utf8('else'));
  const get = vi.spyOn(store, 'get');

  const report = await verifyStoredBackup(await openBackup(store), () => undefined);

  expect(report.damagedSnapshots).toEqual([expect.stringContaining(name)]);
  expect(report.spans).toMatchObject([{ since: snapshotAt(10).manifest.takenAt }]);
  expect(get.mock.calls.flat().toSorted()).toEqual((await store.list()).toSorted());
});

test('a snapshot that is damaged on its node is not added to the backup', async () => {
  using directory = temporaryDirectory();
  const copy = { ...snapshotAt(3), manifest: snapshotAt(2).manifest };

  await expect(
    backUpSnapshot(directoryStore(directory.path), copy, () => undefined),
  ).rejects.toThrow('shop/a.ibd of snapshot 2 is damaged');
});

test('a snapshot with a damaged page is not added to the backup, even if its copy is resumed', async () => {
  using directory = temporaryDirectory();
  const store = directoryStore(directory.path);
  const pageBytes = 16_384;
  // The first page has no checksum, page 1100 holds garbage, and the others are unwritten.
  const bytes = Buffer.alloc(1101 * pageBytes).fill('garbage', 1100 * pageBytes);
  for (const offset of [0, 100, pageBytes - 8]) bytes.writeUInt32BE(0xdeadbeef, offset);
  const files = [{ path: 'shop/a.ibd', bytes: bytes.length, crc32: crc32(bytes) }];
  const copy = {
    manifest: { ...snapshotAt(2).manifest, files },
    read: (_file: number, from: number) =>
      Readable.from([bytes.subarray(from, -pageBytes), bytes.subarray(-pageBytes)]),
  };

  for (const attempt of ['first', 'resumed']) {
    await expect(
      backUpSnapshot(store, copy, () => undefined),
      attempt,
    ).rejects.toThrow('page 1100 of shop/a.ibd of snapshot 2 is damaged');
    expect(await store.list()).toContain(`${snapshotName(copy.manifest)}.0.zst`);
    expect(await store.list()).not.toContain(`${snapshotName(copy.manifest)}.json`);
  }
});

test('a snapshot with more blocks than are written at once is backed up intact', async () => {
  using directory = temporaryDirectory();
  const store = directoryStore(directory.path);
  const contents = Array.from({ length: 15 }, (_, at) => Buffer.alloc(7_000_001, `file ${at}`));
  const files = contents.map((bytes, at) => ({
    path: `t${at}.dat`,
    bytes: bytes.length,
    crc32: crc32(bytes),
  }));
  const manifest = { ...snapshotAt(2).manifest, files };

  await backUpSnapshot(
    store,
    { manifest, read: (file) => Readable.from([contents[file]]) },
    () => undefined,
  );

  expect(readdirSync(directory.path).filter((name) => name.endsWith('.zst'))).toHaveLength(7);
  await expect(readWhole(await openBackupSnapshot(store, manifest))).resolves.toBeUndefined();
});

test('of two backups into one location, the older one stops', async () => {
  using directory = temporaryDirectory();
  const older = await addStretch(directory.path, 2, 3);

  await BackupWriter.open({ store: directoryStore(directory.path), clusterId: 'shop' });

  await expect(older.save(1)).rejects.toThrow('is written by another');
});
