import { readdirSync } from 'node:fs';
import { Readable } from 'node:stream';
import { expect, test, vi } from 'vitest';
import { openArchive } from '../../backup/archive.ts';
import { startsFor } from '../../backup/archive-plan.ts';
import { ArchiveWriter } from '../../backup/archive-writer.ts';
import {
  archiveSnapshot,
  openArchivedSnapshot,
  readWhole,
  snapshotName,
} from '../../backup/archived-snapshot.ts';
import { firstOfPiece } from '../../backup/piece-record.ts';
import { isWorthCopying, isWorthOrdering, retained } from '../../backup/retention.ts';
import { folderStore } from '../../backup/store/folder-store.ts';
import { verifyArchive } from '../../backup/verify.ts';
import { utf8 } from '../../base/bytes.ts';
import { crc32 } from '../../base/crc32.ts';
import { barrierName } from '../../mysql-bridge/replication/snapshot/core/snapshot-trust.ts';
import { runList } from '../../tools/backup/run-list.ts';
import { runVerify } from '../../tools/backup/run-verify.ts';
import { findMoment } from '../../tools/restore/find-moment.ts';
import { timeText } from '../../tools/text/time-text.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { entries, snapshotAt } from './numbered-log.ts';

// Backups with snapshots. Transaction n is at log index n, and committed in second 10 n.

async function addSnapshot(writer: ArchiveWriter, index: number): Promise<void> {
  const archived = await archiveSnapshot(writer.archive.store, snapshotAt(index), () => undefined);
  await writer.note(({ snapshots }) => ({ snapshots: [...snapshots, archived] }));
}

/** Adds a snapshot at index `from`, and the log after it up to `to`, entry by entry. */
async function addStretch(path: string, from: number, to: number): Promise<ArchiveWriter> {
  const open = () =>
    ArchiveWriter.open({ store: folderStore(path), clusterId: 'shop', pieceBytes: 400 });
  const first = await open();
  await addSnapshot(first, from);
  await first.leapTo(snapshotAt(from).note);
  const writer = await open();
  for (const entry of entries.slice(from, to)) {
    await writer.add(entry);
    await writer.save(10_000 * entry.index + 5000);
  }
  return writer;
}

/** The last index, and the snapshots that lead there. */
async function wayTo(path: string, second: number): Promise<string> {
  const backup = await openArchive(folderStore(path));
  const last = await findMoment(backup, { kind: 'to-time', ms: 1000 * second });
  return `${last} from ${startsFor(last, backup.pieces, backup.identity).map((start) => start?.index)}`;
}

async function verified(path: string) {
  return await verifyArchive(await openArchive(folderStore(path)), () => undefined);
}

test('a backup whose next entry was compacted continues from a snapshot, and cannot restore the gap', async () => {
  using directory = temporaryFolder();
  await addStretch(directory.path, 2, 8);
  const { archive } = await addStretch(directory.path, 14, 20);

  expect(await verified(directory.path)).toMatchObject({
    faults: [],
    spans: [{ end: { last: 8 } }, { end: { last: 20 } }],
  });
  expect(await wayTo(directory.path, 84)).toBe('8 from 2');
  expect(await wayTo(directory.path, 155)).toBe('15 from 14');
  expect(await findMoment(archive, { kind: 'before', statement: 'DROP TABLE t17' })).toBe(16);
  for (const second of [15, 110])
    await expect(wayTo(directory.path, second)).rejects.toThrow('does not cover');
});

test('a restore never starts from a snapshot with later transactions, and tries untrusted ones last', async () => {
  using directory = temporaryFolder();
  const writer = await addStretch(directory.path, 2, 12);
  await addSnapshot(writer, 10);

  expect(await wayTo(directory.path, 105)).toBe('10 from 2');
  expect(await wayTo(directory.path, 115)).toBe('11 from 10,2');
  await writer.note(({ snapshots }) => ({
    snapshots: snapshots.map((one) => ({ ...one, takenBy: `n${one.index}` })),
    suspicions: { n10: '2030-01-01T00:00:00.000Z' },
  }));
  expect(await wayTo(directory.path, 115)).toBe('11 from 2,10');
});

test('no restore replays a statement that replicas could not, and the next snapshot is copied for that', async () => {
  using directory = temporaryFolder();
  const writer = await addStretch(directory.path, 2, 12);
  const offered = { ...snapshotAt(10).note, bytes: 1e9 };
  expect(isWorthCopying(offered, writer.archive)).toBe(false);

  const suspicions = { [barrierName({ first: 7, last: 8 })]: '2030-01-01T00:00:00.000Z' };
  await writer.note(() => ({ suspicions }));

  expect(isWorthCopying(offered, writer.archive)).toBe(true);
  await addSnapshot(writer, 10);
  expect(await wayTo(directory.path, 65)).toBe('6 from 2');
  expect(await wayTo(directory.path, 75)).toBe('7 from ');
  expect(await wayTo(directory.path, 115)).toBe('11 from 10');
});

test('after a failed test restore, the next snapshot is copied', async () => {
  using directory = temporaryFolder();
  const writer = await addStretch(directory.path, 2, 12);

  await writer.note(() => ({ proofFailure: 'an object is missing' }));

  const isWanted = (index: number): boolean =>
    isWorthCopying({ ...snapshotAt(index).note, bytes: 1e9 }, writer.archive);
  expect([2, 10].map(isWanted)).toEqual([false, true]);
});

test('a snapshot is requested weekly, daily after a failed test restore, and at once after a replay barrier', async () => {
  using directory = temporaryFolder();
  const writer = await addStretch(directory.path, 2, 12);
  const newestMs = Date.parse(snapshotAt(2).note.takenAt);
  const isDueAfter = (age: number): boolean => {
    const takenAt = new Date(newestMs + age * 24 * 3_600_000).toISOString();
    return isWorthOrdering({ ...snapshotAt(12).note, takenAt, bytes: 1e9 }, writer.archive);
  };
  const days = [0.5, 1, 7];

  expect(days.map(isDueAfter)).toEqual([false, false, true]);
  await writer.note(() => ({ proofFailure: 'an object is missing' }));
  expect(days.map(isDueAfter)).toEqual([false, true, true]);
  const suspicions = { [barrierName({ first: 7, last: 8 })]: '2030-01-01T00:00:00.000Z' };
  await writer.note(() => ({ suspicions }));
  expect(days.map(isDueAfter)).toEqual([true, true, true]);
});

test('the listing has the spans and snapshots, and reads neither the log nor a snapshot', async () => {
  using directory = temporaryFolder();
  await addStretch(directory.path, 2, 8);
  const { store } = (await addStretch(directory.path, 14, 20)).archive;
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

test('verify and list promise no restore, and name what is known to prevent one', async () => {
  using directory = temporaryFolder();
  const writer = await addStretch(directory.path, 2, 12);
  const suspicions = { [barrierName({ first: 7, last: 8 })]: '2030-01-01T00:00:00.000Z' };
  await writer.note(() => ({ suspicions, proofFailure: 'error 1032' }));
  const { store } = writer.archive;
  const newTerminal = () => ({ hasColours: false, line: vi.fn(), progress: vi.fn() });
  const [verifying, listing] = [newTerminal(), newTerminal()];

  expect(await runVerify(store, { terminal: verifying })).toBe(0);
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
  using directory = temporaryFolder();
  const writer = await addStretch(directory.path, 2, 20);
  for (const index of [7, 12, 17]) await addSnapshot(writer, index);

  for (let second = 35; second <= 205; second += 10) {
    const kept = retained(writer.archive, 1000 * second);
    if (kept !== null) await writer.note(() => kept).then(() => writer.sweep());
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
  expect(names.filter((name) => (firstOfPiece(name) ?? 99) < 15)).toEqual([]);
});

test('a damaged snapshot is named, each object is read once, and a later snapshot still restores', async () => {
  using directory = temporaryFolder();
  const writer = await addStretch(directory.path, 2, 12);
  await addSnapshot(writer, 10);
  const { store } = writer.archive;
  const name = `${snapshotName(snapshotAt(2).note)}.0.zst`;
  await store.put(name, utf8('else'));
  const get = vi.spyOn(store, 'get');

  const report = await verifyArchive(await openArchive(store), () => undefined);

  expect(report.damagedSnapshots).toEqual([expect.stringContaining(name)]);
  expect(report.spans).toMatchObject([{ since: snapshotAt(10).note.takenAt }]);
  expect(get.mock.calls.flat().toSorted()).toEqual((await store.list()).toSorted());
});

test('a snapshot that is damaged on its node is not added to the backup', async () => {
  using directory = temporaryFolder();
  const copy = { ...snapshotAt(3), note: snapshotAt(2).note };

  await expect(archiveSnapshot(folderStore(directory.path), copy, () => undefined)).rejects.toThrow(
    'shop/a.ibd of snapshot 2 is damaged',
  );
});

test('a snapshot with a damaged page is not added to the backup, even if its copy is resumed', async () => {
  using directory = temporaryFolder();
  const store = folderStore(directory.path);
  const pageBytes = 16_384;
  // The first page has no checksum, page 1100 holds garbage, and the others are unwritten.
  const bytes = Buffer.alloc(1101 * pageBytes).fill('garbage', 1100 * pageBytes);
  for (const offset of [0, 100, pageBytes - 8]) bytes.writeUInt32BE(0xdeadbeef, offset);
  const files = [{ path: 'shop/a.ibd', bytes: bytes.length, crc32: crc32(bytes) }];
  const copy = {
    note: { ...snapshotAt(2).note, files },
    read: (_file: number, from: number) =>
      Readable.from([bytes.subarray(from, -pageBytes), bytes.subarray(-pageBytes)]),
  };

  for (const attempt of ['first', 'resumed']) {
    await expect(
      archiveSnapshot(store, copy, () => undefined),
      attempt,
    ).rejects.toThrow('page 1100 of shop/a.ibd of snapshot 2 is damaged');
    expect(await store.list()).toContain(`${snapshotName(copy.note)}.0.zst`);
    expect(await store.list()).not.toContain(`${snapshotName(copy.note)}.json`);
  }
});

test('a snapshot with more blocks than are written at once is backed up intact', async () => {
  using directory = temporaryFolder();
  const store = folderStore(directory.path);
  const contents = Array.from({ length: 15 }, (_, at) => Buffer.alloc(7_000_001, `file ${at}`));
  const files = contents.map((bytes, at) => ({
    path: `t${at}.dat`,
    bytes: bytes.length,
    crc32: crc32(bytes),
  }));
  const manifest = { ...snapshotAt(2).note, files };

  await archiveSnapshot(
    store,
    { note: manifest, read: (file) => Readable.from([contents[file]]) },
    () => undefined,
  );

  expect(readdirSync(directory.path).filter((name) => name.endsWith('.zst'))).toHaveLength(7);
  await expect(readWhole(await openArchivedSnapshot(store, manifest))).resolves.toBeUndefined();
});

test('of two backups into one location, the older one stops', async () => {
  using directory = temporaryFolder();
  const older = await addStretch(directory.path, 2, 3);

  await ArchiveWriter.open({ store: folderStore(directory.path), clusterId: 'shop' });

  await expect(older.save(1)).rejects.toThrow('is written by another');
});
