import { expect, test } from 'vitest';
import { ownProblems } from '../../../node/status/own-problems.ts';

const nowMs = 100_000;
const well = {
  state: { kind: 'replica' } as const,
  complaints: [],
  diskFault: null,
  failure: null,
  missingAccount: null,
  lostAccounts: null,
  secretProblem: null,
  passwordFaults: [],
  replicationStop: null,
  waitsFor: null,
  disk: null,
};
const gib = 1024 ** 3;
const disk = { freeBytes: 40 * gib, logBytes: 100 * gib, mysqlBytes: 60.5 * gib };
const replicationStop = { gtid: 'u:1', statement: 'x', number: 1, error: 'e', isReplayed: false };
const full = '/srv/mysql/data: the disk is full';
const failure = (code: string | null, sinceMs = nowMs) => ({ code, reason: 'why', sinceMs });

test.each([
  ['all is well', {}, []],
  [
    'a full disk, once',
    { diskFault: { kind: 'full' as const, text: full }, complaints: [full] },
    [`disk-full ${full}`],
  ],
  [
    'a disk that hangs',
    { diskFault: { kind: 'failing' as const, text: 'slow' }, complaints: ['slow'] },
    ['disk-fault slow'],
  ],
  [
    'a start without free space',
    {
      failure: failure('DISK_FULL'),
      diskFault: { kind: 'full' as const, text: full },
      complaints: [full],
    },
    ['disk-full why'],
  ],
  ['a disk that has space for weeks', { disk: { ...disk, fullInHours: 600 } }, []],
  [
    'a disk with little space, whatever its trend',
    { disk: { ...disk, freeBytes: 33 * 1024 * 1024, fullInHours: null } },
    ['disk-fills its disk is nearly full: 33 MiB are free, the log takes 100 GiB, MySQL 61 GiB'],
  ],
  [
    'a disk that is full in some days',
    { disk: { ...disk, fullInHours: 70 } },
    [
      'disk-fills its disk will be full in about 3 days at the current rate: 40 GiB are free, the log takes 100 GiB, MySQL 61 GiB',
    ],
  ],
  ['another secret', { failure: failure('MYSQL_ACCESS_DENIED') }, ['wrong-secret why']],
  ['a server that was just ended', { failure: failure(null) }, []],
  [
    'one that does not come back',
    { failure: failure(null, nowMs - 5000) },
    ['server-down its MySQL does not serve: why'],
  ],
  ['an applier that waits', { complaints: ['applier: 1205'] }, ['applier-waits applier: 1205']],
  [
    'one whose replication has stopped',
    {
      complaints: ['applier: 1146'],
      replicationStop: { ...replicationStop, kind: 'data' as const },
    },
    ['stands-still applier: 1146'],
  ],
  [
    'a replica that a reader holds up',
    { overdueMs: 12_000, heldBy: 'a session of app holds t' },
    ['behind its MySQL is 12 s behind the primary: a session of app holds t'],
  ],
  ['a password file', { passwordFaults: ['empty'] }, ['password-file empty']],
  ['no account', { missingAccount: 'none' }, ['no-app-account none']],
  ['an account for nobody', { lostAccounts: 'some' }, ['account-hosts some']],
])('%s', (_, change, expected) => {
  const found = ownProblems({ ...well, ...change }, nowMs);
  expect(found.map(({ code, text }) => `${code} ${text}`)).toEqual(expected);
});
