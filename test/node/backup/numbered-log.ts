import { encodeCheckpoint } from '../../../mysql-bridge/replication/ledger/ledger-checkpoint.ts';
import { emptyRecord, LedgerState } from '../../../mysql-bridge/replication/ledger/ledger-state.ts';
import { noMarks } from '../../../node/backup/manifests.ts';
import { EntryKind } from '../../../raft/core/entry.ts';
import { logIndex, term } from '../../../raft/core/types.ts';
import { gtidOf } from '../../mysql-bridge/replication/ledger/log-arbitrary.ts';
import { madeSnapshot } from '../../mysql-bridge/storage/snapshot/made-snapshot.ts';
import { statementPayload } from './statement-payload.ts';

/** Transaction n stands at log index n, and committed in second 10 n. */
export function numberedEntries(length: number) {
  return Array.from({ length }, (_, at) => ({
    term: term(1),
    index: logIndex(at + 1),
    kind: EntryKind.data,
    payload: statementPayload(gtidOf(at + 1), 10 * (at + 1), `DROP TABLE t${at + 1}`),
  }));
}

export const entries = numberedEntries(20);

/** A snapshot of that log, which may hold the next transaction too. */
export function snapshotAt(index: number) {
  const ledger = new LedgerState(emptyRecord(4), noMarks);
  for (const entry of numberedEntries(index)) ledger.take(entry);
  const takenAt = new Date(10_000 * index + 1000).toISOString();
  return madeSnapshot(
    { empty: '', ibdata1: 'abc', 'shop/': '', 'shop/a.ibd': `rows ${index}` },
    { index, reachesAtMost: index + 1, takenAt, ledger: encodeCheckpoint(ledger.record) },
  );
}
