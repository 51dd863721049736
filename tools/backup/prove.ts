import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { BackupError } from '../../backup/errors.ts';
import { visibleLine } from '../../base/visible-text.ts';
import { GtidSet } from '../../mysql-bridge/binlog/gtid-set.ts';
import { nameOf } from '../../mysql-bridge/compare/check-run.ts';
import { objectKey } from '../../mysql-bridge/compare/compare-protocol.ts';
import { CompareSession } from '../../mysql-bridge/compare/compare-session.ts';
import { matchDefinitions } from '../../mysql-bridge/compare/core/match-definitions.ts';
import { SqlConnection } from '../../mysql-bridge/server/sql-connection.ts';
import { logIndex } from '../../raft/core/types.ts';
import type { Restoration, RestoreShell, RestoreSource } from '../restore/restoration.ts';
import { archiveSource, restore } from '../restore/restoration.ts';
import { counted } from '../restore/transaction-text.ts';
import type { ProofSubject } from './archive-care.ts';
import { type ClusterChecksums, clusterChecksums } from './cluster-checksums.ts';

/**
 * Has the cluster compute checksums of its data, restores the archive to the same log index, and
 * compares. Rejects unless they are equal. Nothing stays in `directory`.
 */
export async function proveArchive(
  subject: ProofSubject,
  { directory, port }: { readonly directory: string; readonly port: number },
  shell: RestoreShell,
  signal: AbortSignal,
): Promise<void> {
  const { terminal, clock } = shell;
  terminal.line('proving the backup: the primary computes checksums');
  const { views, skipped } = await clusterChecksums({ ...subject, clock, signal });
  const place = { directory: join(directory, `binraft-proof-${port}`), port };
  const remove = (): Promise<void> => rm(place.directory, { recursive: true, force: true });
  const quiet = { ...shell, terminal: { ...terminal, line: () => undefined } };
  const last = views.at(-1)?.point.index ?? 0;
  const archive = await subject.archiveUpTo(last, signal);
  let starts: RestoreSource['starts'] | undefined;
  await remove();
  try {
    for (const view of views) {
      const source = await archiveSource(archive, logIndex(view.point.index));
      if (!source.wanted.equals(GtidSet.parse(view.point.gtids)))
        throw differs('the GTID set', view);
      // A restore would start from this snapshot, so no older one may stand in for it.
      starts ??= source.starts.slice(0, 1);
      await using restored = await restore({ ...source, starts }, place, quiet, signal);
      await compare(restored, view, { clock, signal });
    }
  } finally {
    await remove();
  }
  const tables = new Set(views.flatMap(({ ranges }) => ranges.map(({ table }) => nameOf(table))));
  const definitions = views.reduce((sum, view) => sum + view.definitions.length, 0);
  terminal.line(
    `proven restorable at log index ${last}: ${counted(tables.size, 'table')} and ${counted(definitions, 'definition')} equal the cluster's`,
  );
  for (const text of skipped) terminal.line(`not compared: ${visibleLine(text)}`);
}

async function compare(
  { login }: Restoration,
  view: ClusterChecksums,
  { clock, signal }: Pick<RestoreShell, 'clock'> & { readonly signal: AbortSignal },
): Promise<void> {
  const target = { ...login, endpoint: { kind: 'socket', path: login.socketPath } } as const;
  const session = new CompareSession(() => new SqlConnection(target, clock), clock);
  try {
    await session.open();
    await session.openView();
    const objects = view.definitions.length === 0 ? [] : await session.definitions([]);
    const digests = new Map(objects.map((one) => [objectKey(one), one]));
    for (const one of view.definitions) {
      const { texts } = matchDefinitions([one, digests.get(objectKey(one))]);
      if (texts[0] !== texts[1])
        throw differs(`the definition of ${one.kind} ${nameOf(one)}`, view);
    }
    for (const { table, range, text } of view.ranges) {
      signal.throwIfAborted();
      if ((await session.hash(table, range)).text !== text)
        throw differs(`the content of ${nameOf(table)}`, view);
    }
  } finally {
    session.close();
  }
}

function differs(what: string, { point }: ClusterChecksums): BackupError {
  const message = `in a restore to log index ${point.index}, ${what} differs from the cluster's`;
  return new BackupError('BACKUP_DAMAGED', message);
}
