import { Registry } from 'prom-client';
import { expect, test } from 'vitest';
import { registerMetrics } from '../../../node/admin/metrics.ts';
import type { NodeStatus } from '../../../node/cluster/status/node-status.ts';
import {
  canTakeOver,
  isFitForComparisons,
  isFitForLongReads,
  isFitForReads,
  serverHealthOf,
} from '../../../node/cluster/status/server-health.ts';
import { hasSnapshotSpace } from '../../../node/cluster/status/snapshot-space.ts';
import { takeOverObstacle } from '../../../node/cluster/status/switchover-obstacle.ts';
import { nodeStatus } from '../../support/node-status.ts';

// A lag, a size or an age that a node has not measured yet passes no limit.

const snapshots = {
  isTaking: false,
  held: [],
  fault: null,
  fetching: null,
  wantedFrom: null,
  suspicions: {},
  readers: [],
  logHold: null,
};

test.each([
  [0, true],
  [null, false],
])(
  'a replica with a lag of %s is fit for reads, comparisons and a promotion: %s',
  (lagSeconds, isFit) => {
    const status = nodeStatus({ mysql: { lagSeconds } });
    const health = serverHealthOf(status);

    expect([
      isFitForReads(health, Number.MAX_VALUE),
      isFitForLongReads(health),
      isFitForComparisons(health),
      canTakeOver(health),
      takeOverObstacle(status) === null,
    ]).toEqual(Array(5).fill(isFit));
  },
);

test('a node has space for a snapshot only when it knows its free space and its data', () => {
  const disk = { freeBytes: 1e12, logBytes: 0, mysqlBytes: 1e9, fullInHours: null };
  const hasSpace = (freeBytes: number | null, known: typeof disk | null): boolean =>
    hasSnapshotSpace({ ...nodeStatus(), disk: known, snapshots: { ...snapshots, freeBytes } });

  expect([hasSpace(1e12, disk), hasSpace(null, disk), hasSpace(1e12, null)]).toEqual([
    true,
    false,
    false,
  ]);
});

test('the metrics leave out what is not measured', async () => {
  const status: NodeStatus = {
    ...nodeStatus({ mysql: { lagSeconds: null, takeOverSeconds: 0 } }),
    disk: null,
    backups: [{ target: '/backup', report: null, silentMs: 5, lagMs: 5 }],
  };
  const registry = new Registry();
  registerMetrics(registry, () => status);

  const text = await registry.metrics();

  expect(text).toMatch(/^binraft_backup_is_late/m);
  expect(text).not.toMatch(/^binraft_(?:\w+_lag_seconds|mysql_take_over|disk_(?:free|log|mysql))/m);
});
