import { utf8 } from '../../../../base/bytes.ts';
import { crc32 } from '../../../../base/crc32.ts';
import { GtidSet } from '../../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { encodeCheckpoint } from '../../../../mysql-bridge/replication/ledger/ledger-checkpoint.ts';
import { emptyRecord } from '../../../../mysql-bridge/replication/ledger/ledger-state.ts';
import type { SnapshotCopy } from '../../../../mysql-bridge/server/copy/snapshot-files.ts';
import type { SnapshotManifest } from '../../../../mysql-bridge/server/copy/snapshot-manifest.ts';

/** A snapshot of these files, in memory. `reads` has each file and byte that is asked for. */
export function madeSnapshot(
  contents: Readonly<Record<string, string>>,
  more: Partial<SnapshotManifest> & { readonly gtids?: string } = {},
): SnapshotCopy & { readonly reads: [number, number][] } {
  const { gtids = '', ...fields } = more;
  const files = Object.entries(contents).map(([path, text]) => ({
    path,
    bytes: text.length,
    crc32: crc32(utf8(text)),
  }));
  const manifest: SnapshotManifest = {
    version: 2,
    index: 7,
    reachesAtMost: fields.index ?? 7,
    term: 1,
    membership: null,
    mysqlVersion: '9.7.4',
    takenBy: 'n2',
    takenAt: '2030-01-02T03:04:05.000Z',
    rootPassword: 'of then\n',
    files,
    ledger: encodeCheckpoint({ ...emptyRecord(4), committed: GtidSet.parse(gtids) }),
    ...fields,
  };
  const reads: [number, number][] = [];
  return {
    manifest,
    reads,
    async *read(file, from) {
      reads.push([file, from]);
      for (const letter of (Object.values(contents)[file] ?? '').slice(from))
        yield await Promise.resolve(utf8(letter));
    },
  };
}
