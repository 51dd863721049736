import { expect, test } from 'vitest';
import { renderStorage } from '../../../cli/status/storage-text.ts';
import type { ClusterStatus } from '../../../node/cluster/status/node-status.ts';

const mebibyte = 1024 * 1024;

test('what repairs have set aside is listed with its size', () => {
  const sizes = { freeBytes: 0, logBytes: 0, mysqlBytes: 0, fullInHours: null };
  const setAside = { path: '/d/data.previous', bytes: 300 * mebibyte, since: '1970-01-01T00:00Z' };
  const status = {
    node: 'n2',
    raft: { firstIndex: 1 },
    disk: { ...sizes, replacedRowsBytes: 12 * mebibyte },
    snapshots: { held: [], readers: [], setAside },
  };
  const cluster = { nodes: [{ kind: 'reached', id: 'n2', status }] } as unknown as ClusterStatus;

  const text = renderStorage(cluster, { colours: false, nowMs: 60_000 }).replaceAll(/\s+/g, ' ');

  expect(text).toMatch(/n2 set aside 300 MiB of old data .* ago, in \/d\/data\.previous/);
  expect(text).toContain('replaced in replaced-rows.sql (12 MiB)');
});

test.each([
  ['backup /b', 'was at log index 269 2 s ago, and the log is now at 5000.'],
  ['replica 78', 'was last seen 2 s ago, and may ask again for the log after index 269.'],
  ['consumer search', 'was last seen 2 s ago, and may ask again for the log after index 269.'],
])("the %s is shown with its index, but only a backup's counts as lag", (name, expected) => {
  const readers = [{ name, index: 269, seenAt: '1970-01-01T00:00Z' }];
  const status = {
    node: 'n2',
    raft: { firstIndex: 1, commitIndex: 5000 },
    disk: { freeBytes: 0, logBytes: 0, mysqlBytes: 0, fullInHours: null },
    snapshots: { held: [], readers },
  };
  const cluster = { nodes: [{ kind: 'reached', id: 'n2', status }] } as unknown as ClusterStatus;

  const text = renderStorage(cluster, { colours: false, nowMs: 2000 }).replaceAll(/\s+/g, ' ');

  expect(text).toContain(`The ${name} ${expected}`);
});

test('a proof that is dated in the future does not look recent', () => {
  const times = { seenAt: '1970-01-01T00:00Z', provenAt: '1970-01-21T00:00Z' };
  const status = {
    node: 'n2',
    raft: { firstIndex: 1, commitIndex: 269 },
    disk: { freeBytes: 0, logBytes: 0, mysqlBytes: 0, fullInHours: null },
    snapshots: { held: [], readers: [{ name: 'backup /b', index: 269, ...times }] },
  };
  const cluster = { nodes: [{ kind: 'reached', id: 'n2', status }] } as unknown as ClusterStatus;

  const text = renderStorage(cluster, { colours: false, nowMs: 2000 }).replaceAll(/\s+/g, ' ');

  expect(text).toContain('last proven restorable at an unknown time (dated in the future).');
});
