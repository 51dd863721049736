import type {
  SnapshotPeer,
  SnapshotStatus,
} from '../../../../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';

export function label(index: number, takenBy = 'n2') {
  return { index, takenBy, takenAt: '2030-01-02T12:00:00.000Z', mysqlVersion: '9.7.4', bytes: 8 };
}

/** A follower whose log is committed up to `index`. */
export function reportingPeer(
  id: string,
  index: number,
  snapshots: Partial<SnapshotStatus> = {},
  more: Partial<SnapshotPeer['reported']> = {},
): SnapshotPeer {
  const quiet = { isTaking: false, held: [], fault: null, fetching: null, wantedFrom: null };
  const reported = {
    isLeader: false,
    isPrimary: false,
    isReplica: true,
    distrust: 0,
    hasData: more?.mysqlVersion !== '',
    hasSnapshotSpace: true,
    mysqlVersion: '9.7.4',
    firstIndex: 1,
    commitIndex: index,
    persistedIndex: index,
    appliedIndex: index,
    ...more,
    snapshots: { ...quiet, suspicions: {}, readers: [], logHold: null, ...snapshots },
  };
  return { id, reported };
}
