import { expect, test } from 'vitest';
import { evaluateHost, type HostFacts, type HostNeeds } from '../../../cli/doctor/evaluate-host.ts';
import { isFailed, renderFindings } from '../../../cli/doctor/finding.ts';

const gibibyte = 1024 ** 3;
const needs: HostNeeds = {
  sessionsMax: 1000,
  bufferPoolMiB: 1024,
  redoLogMiB: 128,
  hasServer: true,
  diskTimeoutMs: 5000,
  freeBytesMin: gibibyte / 4,
};
const disk = {
  directory: '/srv/data',
  freeBytes: 50 * gibibyte,
  type: 0xef53,
  syncsMs: [1, 2, 30],
};
const good: HostFacts = {
  programVersion: '1.2.3',
  nodeVersion: 'v26.6.0',
  mysql: { kind: 'found', version: '9.7.4' },
  disk,
  openFilesMax: null,
  diskBytes: 100 * gibibyte,
  memoryBytes: 4 * gibibyte,
  ports: { kind: 'free' },
};

/** Returns one line for each finding that is not ok. */
function complaints(change: Partial<HostFacts>, sizes: Partial<HostNeeds> = {}): readonly string[] {
  return evaluateHost({ ...good, ...change }, { ...needs, ...sizes })
    .filter(({ verdict }) => verdict !== 'ok')
    .map(({ check, verdict, found, advice }) => `${verdict}: ${check}: ${found}: ${advice}`);
}

test.each([
  ['8.0.46', [expect.stringMatching(/^warning: MySQL: 8.0.46: MySQL 8.0 has reached its end/)]],
  ['8.4.2', []],
  ['9.7.11', []],
  ['26.7.0', [expect.stringMatching(/^warning: MySQL: 26.7.0: binraft has not been tested/)]],
  ['26.10.0', [expect.stringMatching(/^warning: MySQL: 26.10.0: binraft has not been tested/)]],
])('a series that has ended or is untested gets a warning: %s', (version, expected) => {
  expect(complaints({ mysql: { kind: 'found', version } })).toEqual(expected);
});

test('a machine that meets all needs passes every check', () => {
  expect(complaints({})).toEqual([]);
  expect(complaints({ mysql: { kind: 'fetchable' }, openFilesMax: 8000 })).toEqual([]);
});

test('a check fails if the node could not start, and warns of trouble that would come later', () => {
  expect(complaints({ mysql: { kind: 'missing', reason: 'install one' } })).toEqual([
    'failed: MySQL: none that can be used: install one',
  ]);
  expect(complaints({ ports: { kind: 'fault', reason: 'port 7101 is taken' } })).toEqual([
    'failed: own ports: cannot be used: port 7101 is taken',
  ]);
  expect(complaints({ disk: { ...disk, freeBytes: 1000 } })).toEqual([
    expect.stringMatching(/^failed: disk space: 0 MiB free in \/srv\/data: .*256 MiB/),
  ]);
  expect(complaints({ disk: { ...disk, freeBytes: gibibyte } })).toEqual([
    expect.stringMatching(/^warning: disk space: 1\.0 GiB free/),
  ]);
  expect(complaints({ openFilesMax: 1024, memoryBytes: gibibyte / 2 })).toEqual([
    expect.stringMatching(/^warning: memory: 512 MiB: .* 1854 MiB/),
    expect.stringMatching(/^warning: open files: at most 1024: .* needs 8000/),
  ]);
});

test('sizes that are far below what the host allows get a warning with the value to set', () => {
  const large = { memoryBytes: 16 * gibibyte };
  const defaults = { bufferPoolMiB: 128, redoLogMiB: 100 };
  expect(complaints(large, defaults)).toEqual([
    expect.stringMatching(/^warning: buffer pool: 128 MiB: .* mysql.bufferPoolMiB to 8192,/),
    expect.stringMatching(/^warning: sessions: 1000 per port: .* proxy.sessionsMax to 4000,/),
  ]);
  expect(complaints(large, { ...defaults, bufferPoolMiB: 8192, sessionsMax: 2000 })).toEqual([
    expect.stringMatching(/^warning: redo log: 100 MiB: .* mysql.redoLogMiB to 1024,/),
  ]);
  expect(complaints(large, { ...defaults, hasServer: false })).toEqual([]);
});

test('a disk is rated by its median sync, and fails for a sync that would cause a failover', () => {
  const syncing = (syncsMs: readonly number[] | string): readonly string[] =>
    complaints({ disk: { ...disk, syncsMs } });
  expect(syncing([9, 900, 1, 2, 3])).toEqual([]);
  expect(syncing([12, 14, 11])).toEqual([
    expect.stringMatching(/^warning: disk sync: 12 ms, the slowest of 3 14 ms/),
  ]);
  expect(syncing([1, 1, 5000])).toEqual([expect.stringMatching(/^failed: disk sync: 1\.0 ms/)]);
  expect(syncing('EACCES: permission denied')).toEqual([
    expect.stringMatching(/^failed: disk sync: cannot be written: EACCES/),
  ]);
});

test('a data directory in a container layer or in memory gets a warning', () => {
  for (const type of [0x01021994, 0x794c7630])
    expect(complaints({ disk: { ...disk, type } })).toEqual([
      expect.stringMatching(/^warning: disk space: .*its data is lost/),
    ]);
});

test('the table fits a terminal, and only what is not ok is explained', () => {
  const findings = evaluateHost({ ...good, openFilesMax: 1024 }, needs);
  const text = renderFindings(findings, { colours: false });
  expect(text.split('\n').every((line) => line.length <= 80)).toBe(true);
  expect(text.match(/^open files/gm)).toHaveLength(2);
  expect(text.match(/^memory/gm)).toHaveLength(1);
  expect(isFailed(findings)).toBe(false);
});
