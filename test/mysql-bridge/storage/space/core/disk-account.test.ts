import { expect, test } from 'vitest';
import { DiskAccount } from '../../../../../mysql-bridge/storage/space/core/disk-account.ts';
import {
  FileOwners,
  type ServerThread,
  type TemporaryFile,
} from '../../../../../mysql-bridge/storage/space/core/file-owners.ts';

const mebibyte = 1024 * 1024;

function threadOf(connectionId: number, more: Partial<ServerThread> = {}): ServerThread {
  return { connectionId, user: 'app', activity: 'statement', seconds: 1, writtenBytes: 0, ...more };
}

function fileOf(connectionId: number | null, held: number): TemporaryFile {
  return { key: `${connectionId}`, kind: 'work', device: 1, bytes: held * mebibyte, connectionId };
}

/** Returns all victims and the last level. A step is the free MiB, then those of each session. */
function run(
  steps: string,
  { kind = 'work', ...first }: Partial<Pick<TemporaryFile, 'kind'> & ServerThread> = {},
): string {
  const disk = { device: 1, commitCopies: 2, totalBytes: 10_000 * mebibyte, freeBytes: 0 };
  const account = new DiskAccount(disk);
  const victims = steps.split(', ').flatMap((step) => {
    const [free = 0, ...held] = step.split(' ').map(Number);
    account.measured({ ...disk, freeBytes: free * mebibyte });
    return account.inspected(
      held.map((size, at) => ({ ...fileOf(at + 1, size), kind })),
      held.map((_, at) => threadOf(at + 1, at === 0 ? first : {})),
    );
  });
  const names = victims.map(({ ends, thread }) => `${ends} ${thread.connectionId}`);
  return [...new Set(names), account.level].join(', ');
}

test.each([
  ['a statement that fits stays', '500, 100 400, 85 415, 75 425, 70 430', 'low'],
  ['a fast one is ended before the next inspection is too late', '120, 80 40', 'statement 1, low'],
  ['one that goes on is ended', '500, 300 200, 60 440', 'statement 1, low'],
  ['writes go on although it was noticed late', '500, 0 500', 'statement 1, low'],
  ['a very large one is ended earlier', '9000, 250 8750', 'statement 1, ample'],
  ['a small one beside it stays', '500, 100 2 398, 60 42 398', 'statement 2, low'],
  [
    'a large one that stopped growing long ago stays',
    '900, 300 600, 60 600 240',
    'statement 2, low',
  ],
  ['of many, as few as needed go', '140, 40 35 34 31', 'statement 1, statement 2, low'],
  ['none is ended if another process fills the disk', '900, 800 100, 0 110', 'full'],
  ['also if it adds a few bytes afterwards', '900, 2 10, 1.99 10.01', 'full'],
  ['also if that happens slowly', '130, 95 20, 90 30, 85 40, 80 40, 60 40, 30 40, 1 40', 'full'],
  ['a small sort still runs on a full disk', '40, 35 5, 30 10', 'full'],
  ['but it cannot take the rest', '40, 35 5, 15 25', 'statement 1, full'],
])('%s', (_, steps, expected) => {
  expect(run(steps)).toBe(expected);
});

test('a transaction is ended while its commit would not fit, and never in its commit', () => {
  expect(run('400, 300 100', { kind: 'binlog-cache' })).toBe('low');
  expect(run('400, 280 120', { kind: 'binlog-cache' })).toBe('session 1, low');
  expect(run('400, 50 350', { kind: 'binlog-cache', activity: 'commit' })).toBe('nearly-full');
});

test('the end of a commit does not count as growth of its binlog cache', () => {
  const disk = { device: 1, commitCopies: 2, totalBytes: 10_000 * mebibyte };
  const account = new DiskAccount({ ...disk, freeBytes: 900 * mebibyte });
  const cache = { ...fileOf(1, 10), kind: 'binlog-cache' } as const;
  account.inspected([cache], [threadOf(1)]);
  account.measured({ ...disk, freeBytes: 2 * mebibyte });
  account.inspected([cache], [threadOf(1, { activity: 'commit' })]);

  // The file was read before the commit emptied it, and the thread afterwards.
  expect(account.inspected([cache], [threadOf(1, { activity: 'idle' })])).toEqual([]);
});

test('an applier is not ended, and no small statement in its place', () => {
  expect(run('500, 10 480 10', { user: null })).toBe('full');
});

test.each([
  ['the thread that wrote as much', { activity: 'statement', wrote: 20 }, 2],
  ['an ALTER TABLE, for which other threads write', { activity: 'alter', wrote: 0 }, 2],
  ['nobody, if no statement wrote it', { activity: 'statement', wrote: 1 }, null],
] as const)('an unlinked file belongs to %s', (_, { activity, wrote }, expected) => {
  const owners = new FileOwners();

  const found = [1, 2].map((turn) => {
    const writtenBytes = turn * wrote * mebibyte;
    const threads = [threadOf(1, { seconds: 900 }), threadOf(2, { activity, writtenBytes })];
    return owners.assign([fileOf(null, turn * 20)], threads)[0]?.connectionId;
  });

  expect(found).toEqual([expected, expected]);
});

test('what a thread wrote before a file existed does not make it the owner', () => {
  const owners = new FileOwners();
  const veteran = threadOf(1, { writtenBytes: 900 * mebibyte, seconds: 9 });
  const ownerAt = (held: number, activity: ServerThread['activity']): unknown => {
    const sorter = threadOf(2, { activity, writtenBytes: held * mebibyte });
    return owners.assign([fileOf(null, held)], [veteran, sorter])[0]?.connectionId;
  };

  expect(ownerAt(20, 'statement')).toBeNull();
  expect(ownerAt(40, 'statement')).toBe(2);
  expect(ownerAt(40, 'idle')).toBeNull();
});
