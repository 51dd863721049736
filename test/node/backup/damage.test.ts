import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { planRestore } from '../../../cli/restore/plan-restore.ts';
import { formatGtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import { readLog } from '../../../mysql-bridge/replication/ledger/log-reader.ts';
import { BackupLog } from '../../../node/backup/backup-log.ts';
import { backUpSnapshot, snapshotName } from '../../../node/backup/backup-snapshot.ts';
import { BackupWriter } from '../../../node/backup/backup-writer.ts';
import { encodeFrames } from '../../../node/backup/log-frames.ts';
import { emptyIdentity, encodeBackupIdentity, partName } from '../../../node/backup/manifests.ts';
import { openBackup } from '../../../node/backup/open-backup.ts';
import { withEncryption } from '../../../node/backup/store/encrypted-store.ts';
import type { ObjectStore } from '../../../node/backup/store/object-store.ts';
import { verifyStoredBackup } from '../../../node/backup/verify.ts';
import { logIndex } from '../../../raft/core/types.ts';
import { gtidOf } from '../../mysql-bridge/replication/ledger/log-arbitrary.ts';
import { mustReach } from '../../support/must-reach.ts';
import { memoryStore, type Objects } from './memory-store.ts';
import { entries, snapshotAt } from './numbered-log.ts';

// No single lost object is fatal: it is reported, and everything before it can be restored.

const options = { clusterId: 'shop', segmentBytes: 1500, executed: formatGtid(gtidOf(1)) };

/** Writes the log entry by entry, and returns the first log index in each of its objects. */
async function fill(store: ObjectStore, start: number): Promise<ReadonlyMap<string, number>> {
  const writer = await BackupWriter.open({ store, ...options });
  for (const index of start === 0 ? [] : [start]) {
    const backedUp = await backUpSnapshot(store, snapshotAt(index), () => undefined);
    await writer.updateIdentity(() => ({ snapshots: [backedUp] }));
    await writer.skipToSnapshot(snapshotAt(index).manifest);
  }
  const firsts = new Map<string, number>();
  for (const entry of entries.slice(start)) {
    await writer.add(entry);
    await writer.save(10_000 * entry.index + 5000);
    for (const name of await store.list())
      if (name.endsWith('.log') && !firsts.has(name)) firsts.set(name, entry.index);
  }
  return firsts;
}

function damage(objects: Objects, name: string, how: 'remove' | 'cut' | 'flip', at: number): void {
  const bytes = Uint8Array.from(objects.get(name) ?? []);
  // A last newline, and the window size in the header of a zstd frame, carry no data.
  const position = 6 + (at % (bytes.length - 7));
  if (how === 'remove') objects.delete(name);
  else if (how === 'cut') objects.set(name, bytes.subarray(0, position));
  else objects.set(name, bytes.with(position, (bytes[position] ?? 0) ^ 0xff));
}

const noteCopy = `${snapshotName(snapshotAt(2).manifest)}.copy.json`;
const damages = ['remove', 'cut', 'flip'] as const;

test.each([
  ['a new backup', 2, 0],
  ['a new backup that begins with a snapshot', 2, 2],
  ['a backup begun by release 0.1.0', 1, 2],
] as const)('in %s, any one object can be removed, cut or flipped', async (_, version, start) => {
  const intact: Objects = new Map();
  intact.set('archive.json', encodeBackupIdentity({ ...emptyIdentity('shop'), version }));
  const firsts = await fill(memoryStore(intact), start);
  if (version === 1) for (const name of ['archive.copy.json', noteCopy]) intact.delete(name);
  expect([...intact.keys()].filter((name) => /\d\.\d+\.log$/.test(name))).not.toEqual([]);

  const reach = mustReach({ restored: 3 });
  const cases = [...intact.keys()].flatMap((name) => damages.map((how) => ({ name, how })));
  for (const [seed, { name, how }] of cases.entries()) {
    const property = fc.property(fc.nat(), async (at) => {
      const objects = new Map(intact);
      damage(objects, name, how, at);
      const backup = await openBackup(memoryStore(objects));
      const report = await verifyStoredBackup(backup, () => undefined);
      const said = [...report.faults.map(({ what }) => what), ...report.damagedSnapshots];
      expect([...said, ...report.rebuilt].join('\n')).toContain(name);

      const last = (firsts.get(name) ?? entries.length + 1) - 1;
      const isOnlyNote = version === 1 && name.startsWith('snapshot.');
      if (name.endsWith('.zst') || isOnlyNote || last === start) return;
      reach('restored');
      expect(report.restorableTo).toBe(last);
      const gtid = formatGtid(gtidOf(last));
      const plan = await planRestore(backup, { kind: 'to-gtid', gtid }, {});
      const range = { first: logIndex(start + 1), last: logIndex(last) };
      const read = await Array.fromAsync(readLog(new BackupLog(plan.backup, range.last), range));
      expect(encodeFrames(read.flat())).toEqual(encodeFrames(entries.slice(start, last)));
    });
    await fc.assert(property, { numRuns: 1, seed, plugins: [fc.unbiased()] });
  }
});

test('a restore to the end of a damaged log names the object and the last intact GTID', async () => {
  const objects: Objects = new Map();
  const [name = ''] = [...(await fill(memoryStore(objects), 2))].at(-1) ?? [];
  objects.delete(name);

  const planned = planRestore(await openBackup(memoryStore(objects)), { kind: 'end' }, {});

  await expect(planned).rejects.toMatchObject({
    code: 'BACKUP_DAMAGED',
    message: expect.stringMatching(new RegExp(`${name} is missing.*--to-gtid \\S+:19$`, 's')),
  });
});

test('the next backup repairs the index and the newest segment', async () => {
  const objects: Objects = new Map();
  const store = memoryStore(objects);
  const [newestPart = ''] = [...(await fill(store, 2))].at(-1) ?? [];
  const lost = ['archive.json', 'archive.copy.json', '000000000000003.json', newestPart];
  for (const name of lost.slice(0, 2)) objects.delete(name);
  const stranger = { store, clusterId: 'other', executed: formatGtid(gtidOf(99)) };
  await expect(BackupWriter.open(stranger)).rejects.toMatchObject({ code: 'BACKUP_FOREIGN' });
  await BackupWriter.open({ store, ...options, executed: formatGtid(gtidOf(5)) });
  for (const name of [lost[2] ?? '', partName((await openBackup(store)).identity.newestPiece, 0)])
    objects.delete(name);

  objects.delete(noteCopy.replace('.copy', ''));

  const writer = await BackupWriter.open({ store, ...options });
  for (const entry of entries.slice(writer.ledger.index)) await writer.add(entry);
  await writer.save(null);

  const backup = await openBackup(store);
  expect(backup).toMatchObject({ rebuilt: [], identity: { clusterId: 'shop' } });
  expect(await verifyStoredBackup(backup, () => undefined)).toMatchObject({
    faults: [],
    rebuilt: [],
    restorableTo: 20,
  });
});

test('an encrypted backup survives the loss of either key record', async () => {
  const intact: Objects = new Map();
  await fill(await withEncryption(memoryStore(intact), 'key'), 2);
  for (const [name, how] of [
    ['encryption.v1', 'flip'],
    ['encryption.copy.v1', 'remove'],
  ] as const) {
    const objects = new Map(intact);
    damage(objects, name, how, 3);
    const backup = await openBackup(await withEncryption(memoryStore(objects), 'key'));
    expect(backup.rebuilt).toEqual([name]);
    expect(await verifyStoredBackup(backup, () => undefined)).toMatchObject({ restorableTo: 20 });
  }
});

test('a backup contains no password, and only a new backup has a compressed log', async () => {
  for (const version of [1, 2] as const) {
    const identity = encodeBackupIdentity({ ...emptyIdentity('shop'), version });
    const objects: Objects = new Map([['archive.json', identity]]);
    await fill(memoryStore(objects), 2);
    const all = Buffer.concat([...objects.values()]);
    expect(all.includes(snapshotAt(2).manifest.rootPassword.trim())).toBe(false);
    const [piece] = (await openBackup(memoryStore(objects))).segments;
    const stored = objects.get(partName(3, 0))?.length ?? 0;
    expect(stored < (piece?.bytes ?? 0)).toBe(version === 2);
  }
});
