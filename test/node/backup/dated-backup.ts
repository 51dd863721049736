import { backUpSnapshot } from '../../../node/backup/backup-snapshot.ts';
import { BackupWriter } from '../../../node/backup/backup-writer.ts';
import type { ObjectStore } from '../../../node/backup/store/object-store.ts';
import { type Entry, EntryKind } from '../../../raft/core/entry.ts';
import { logIndex, term } from '../../../raft/core/types.ts';
import { gtidOf } from '../../mysql-bridge/replication/ledger/log-arbitrary.ts';
import { memoryStore } from './memory-store.ts';
import { snapshotAt } from './numbered-log.ts';
import { statementPayload } from './statement-payload.ts';

/** Transaction n stands at log index n, and is dated at the nth of these times. */
export function datedEntries(timesMs: readonly number[]): readonly Entry[] {
  return timesMs.map((ms, at) => ({
    term: term(1),
    index: logIndex(at + 1),
    kind: EntryKind.data,
    payload: statementPayload(gtidOf(at + 1), Math.floor(ms / 1000), `DROP TABLE t${at + 1}`),
  }));
}

export interface BackupDates {
  readonly commitsMs: readonly number[];
  readonly endMs: number;
  /** The date of the snapshot at each log index. */
  readonly snapshotsMs?: Readonly<Record<number, number>>;
  /** When each commit reached the backup. Without it, the backup is as version 0.6.0 writes it. */
  readonly arrivalsMs?: readonly number[];
  /** How long before each arrival the backup was last known to be complete. */
  readonly lagMs?: number | undefined;
  /** By default, each commit has a segment of its own. */
  readonly segmentBytes?: number;
}

/** Writes a backup of `datedEntries`. */
export async function datedBackup(
  { commitsMs, endMs, snapshotsMs = {}, arrivalsMs = [], lagMs, segmentBytes = 1 }: BackupDates,
  store: ObjectStore = memoryStore(new Map()),
): Promise<BackupWriter> {
  const writer = await BackupWriter.open({ store, clusterId: '12345678', segmentBytes });
  for (const [at, entry] of datedEntries(commitsMs).entries()) {
    const byMs = arrivalsMs[at] ?? Infinity;
    await writer.add(entry, undefined, {
      afterMs: lagMs === undefined ? null : byMs - lagMs,
      byMs,
    });
  }
  await writer.save(endMs);
  for (const [index, ms] of Object.entries(snapshotsMs))
    await addDatedSnapshot(writer, Number(index), ms);
  return writer;
}

export async function addDatedSnapshot(writer: BackupWriter, index: number, ms: number) {
  const copy = snapshotAt(index);
  const manifest = { ...copy.manifest, reachesAtMost: index, takenAt: new Date(ms).toISOString() };
  const stored = await backUpSnapshot(writer.backup.store, { ...copy, manifest }, () => undefined);
  await writer.updateIdentity(({ snapshots }) => ({ snapshots: [...snapshots, stored] }));
  return manifest;
}
