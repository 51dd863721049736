import { addAbortListener } from 'node:events';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { counted } from '../../base/counted.ts';
import { whileProgressing } from '../../base/progress-deadline.ts';
import { visibleLine } from '../../base/visible-text.ts';
import { objectKey } from '../../mysql-bridge/consistency/compare/compare-protocol.ts';
import { CompareSession } from '../../mysql-bridge/consistency/compare/compare-session.ts';
import { matchDefinitions } from '../../mysql-bridge/consistency/compare/core/match-definitions.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { nameOf } from '../../mysql-bridge/formats/sql/table-sql.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { ledgerAt } from '../../node/backup/backup-log.ts';
import { BackupError } from '../../node/backup/errors.ts';
import { encodeBefore } from '../../node/backup/manifests.ts';
import type { StoredBackup } from '../../node/backup/stored-backup.ts';
import { logIndex } from '../../raft/core/types.ts';
import { doubtKinds } from '../restore/doubt-kinds.ts';
import type { Restoration, RestoreShell } from '../restore/restoration.ts';
import { backupSource, restore } from '../restore/restoration.ts';
import { stallMs, stallText } from '../restore/restore-progress.ts';
import type { ProofSubject } from './backup-maintenance.ts';
import { type ClusterChecksums, clusterChecksums } from './cluster-checksums.ts';
import { findFormerPrimaries } from './former-primaries.ts';

interface ProofLocation {
  readonly directory: string;
  readonly port: number;
}

/**
 * Has the primary compute checksums of its data, and so each former primary since the last proof.
 * Then it restores the backup to the same log index, and compares. Rejects unless all are equal,
 * and returns the GTIDs that it has covered. Nothing stays in `directory`.
 */
export async function proveBackup(
  subject: ProofSubject,
  { directory, port }: ProofLocation,
  shell: RestoreShell,
  signal: AbortSignal,
): Promise<string> {
  const { terminal, clock } = shell;
  terminal.line('proving the backup: the cluster computes checksums');
  const asking = { clock, signal, findNode: () => subject.findPrimary() };
  const ofPrimary = await clusterChecksums(asking);
  const former = await findFormerPrimaries(ofPrimary.views, subject.provenGtids ?? '', asking);
  const views = [...ofPrimary.views];
  for (const node of former.nodes)
    views.push(...(await clusterChecksums({ ...asking, findNode: async () => node })).views);
  const covered = views[0]?.point.gtids ?? '';
  // A replica may not know yet of a commit that the node before it had.
  views.sort((left, right) => left.point.index - right.point.index);
  const sources = new Set(views.map(sourceOf));
  terminal.line(`restoring the backup, to compare it with ${[...sources].join(' and ')}`);
  const location = { directory: join(directory, `binraft-proof-${port}`), port };
  const remove = (): Promise<void> => rm(location.directory, { recursive: true, force: true });
  const quiet = { ...shell, terminal: { ...terminal, line: () => undefined } };
  const last = views.at(-1)?.point.index ?? 0;
  const backup = await subject.backupUpTo(last, signal);
  await remove();
  try {
    await compareAtEach(views, { backup, location }, quiet, signal);
  } finally {
    await remove();
  }
  const tables = new Set(views.flatMap(({ ranges }) => ranges.map(({ table }) => nameOf(table))));
  const definitions = ofPrimary.views.reduce((sum, view) => sum + view.definitions.length, 0);
  terminal.line(
    `proven restorable at log index ${last}: ${counted(tables.size, 'table')} and ${counted(definitions, 'definition')} equal the cluster's`,
  );
  for (const text of ofPrimary.skipped) terminal.line(`not compared: ${visibleLine(text)}`);
  if (former.isAnyGone)
    terminal.line('not compared: a former primary that is no longer in the cluster');
  return covered;
}

/** One server applies the log once, and stops at the log index of each view. */
export async function compareAtEach(
  views: readonly ClusterChecksums[],
  { backup, location }: { readonly backup: StoredBackup; readonly location: ProofLocation },
  shell: RestoreShell,
  signal: AbortSignal,
): Promise<void> {
  await using closers = new AsyncDisposableStack();
  let restored: Restoration | undefined;
  let reached = logIndex(0);
  for (const view of views) {
    const source = await backupSource(backup, logIndex(view.point.index));
    if (!source.wanted.equals(GtidSet.parse(view.point.gtids)))
      throw new Difference('the GTID set', view);
    if (restored === undefined) {
      // A restore would start from this snapshot, so no older one may stand in for it.
      const starts = source.starts.slice(0, 1);
      // The comparison settles every doubt.
      const proven = { ...source, starts, accepted: doubtKinds };
      restored = closers.use(await restore(proven, location, shell, signal));
    } else if (view.point.index > reached) {
      const { record } = await ledgerAt(backup, reached);
      await restored.advance(source, { index: record.settled.index, ledger: encodeBefore(record) });
    }
    reached = logIndex(view.point.index);
    await compare(restored, view, { clock: shell.clock, signal });
  }
}

async function compare(
  { login }: Restoration,
  view: ClusterChecksums,
  { clock, signal }: Pick<RestoreShell, 'clock'> & { readonly signal: AbortSignal },
): Promise<void> {
  const target = { ...login, endpoint: { kind: 'socket', path: login.socketPath } } as const;
  const session = new CompareSession(() => new SqlConnection(target, clock), clock);
  using _stop = addAbortListener(signal, () => session.close());
  try {
    const progress = (): number => session.progress;
    if (!(await whileProgressing(compareIn(session, view, signal), { stallMs, progress, clock })))
      throw new BackupError('BACKUP_INTERRUPTED', `the restored server has made ${stallText}`);
  } finally {
    session.close();
  }
}

async function compareIn(
  session: CompareSession,
  view: ClusterChecksums,
  signal: AbortSignal,
): Promise<void> {
  await session.open();
  await session.openView();
  const objects = view.definitions.length === 0 ? [] : await session.definitions([]);
  const digests = new Map(objects.map((one) => [objectKey(one), one]));
  for (const one of view.definitions) {
    const { texts } = matchDefinitions([one, digests.get(objectKey(one))]);
    if (texts[0] !== texts[1])
      throw new Difference(`the definition of ${one.kind} ${nameOf(one)}`, view);
  }
  for (const { table, range, text } of view.ranges) {
    signal.throwIfAborted();
    if ((await session.hash(table, range)).text !== text)
      throw new Difference(`the content of ${nameOf(table)}`, view);
  }
}

function sourceOf({ node, isOfReplica }: ClusterChecksums): string {
  return `the ${isOfReplica ? 'former primary' : 'primary'} ${node}`;
}

class Difference extends BackupError {
  constructor(what: string, view: ClusterChecksums) {
    const other = view.isOfReplica ? sourceOf(view) : "the cluster's";
    const message = `in a restore to log index ${view.point.index}, ${what} differs from ${other}`;
    super('BACKUP_DAMAGED', message);
  }
}
