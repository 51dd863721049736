import { codeOf, messageOf } from '../../base/errors.ts';
import { endOf, spanOf, stretchesOf } from '../../node/backup/backup-layout.ts';
import type { BackupTransaction } from '../../node/backup/backup-transactions.ts';
import { BackupError } from '../../node/backup/errors.ts';
import { openBackup } from '../../node/backup/open-backup.ts';
import type { ObjectStore } from '../../node/backup/store/object-store.ts';
import type { StoredBackup } from '../../node/backup/stored-backup.ts';
import { intactLog } from '../../node/backup/verify.ts';
import { timeText } from '../text/time-text.ts';
import {
  coversRestorePoint,
  findRestorePoint,
  neighboursOf,
  type RestorePointNeighbours,
  type SearchWatch,
  type WantedRestorePoint,
} from './find-restore-point.ts';
import { backupSource, type RestoreSource } from './restoration.ts';
import type { MySqlOptions } from './restore-options.ts';
import { effectText } from './transaction-text.ts';

/** The restore point, and the snapshot and log that lead to it. */
export interface RestorePlan extends RestorePointNeighbours {
  /** The backup, without the damaged parts that were found. */
  readonly backup: StoredBackup;
  readonly last: number;
  readonly clockWarning?: string | undefined;
  readonly source: RestoreSource;
}

/** Like `planRestore`, and reads only the manifests from the plan's snapshot on. */
export async function planFromStore(
  store: ObjectStore,
  point: WantedRestorePoint,
  options: MySqlOptions,
  watch?: SearchWatch,
): Promise<RestorePlan> {
  const backup = await openBackup(store, (newest) => coversRestorePoint(newest, point));
  try {
    return await planRestore(backup, point, options, watch);
  } catch (thrown) {
    if (!backup.isPartial || !(thrown instanceof BackupError)) throw thrown;
  }
  // Only the whole backup shows what can be restored instead.
  return await planRestore(await openBackup(store), point, options, watch);
}

/**
 * Finds the restore point, and the snapshot and log that lead to it. Damage elsewhere in the log is
 * tolerated. Rejects with RESTORE_MOMENT_UNKNOWN, or with BACKUP_DAMAGED and advice on what can be
 * restored instead.
 */
export async function planRestore(
  backup: StoredBackup,
  point: WantedRestorePoint,
  options: MySqlOptions,
  watch?: SearchWatch,
): Promise<RestorePlan> {
  try {
    return await planIn(backup, point, options, watch);
  } catch (thrown) {
    const mayBeDamage = codeOf(thrown) === 'BACKUP_DAMAGED' || backup.faults.length > 0;
    if (!(thrown instanceof BackupError && mayBeDamage)) throw thrown;
  }
  let readCount = 0;
  const intact = await intactLog(backup, () => {
    readCount += 1;
    watch?.(readCount / backup.segments.length, undefined);
  });
  try {
    return await planIn(intact, point, options, watch);
  } catch (thrown) {
    if (!(thrown instanceof BackupError) || thrown.code === 'BACKUP_INTERRUPTED') throw thrown;
    const lines = [
      ...intact.faults.map(({ what }) => what),
      messageOf(thrown),
      await advice(intact),
    ];
    throw new BackupError('BACKUP_DAMAGED', `${backup.store.location}: ${lines.join('\n')}`);
  }
}

async function planIn(
  backup: StoredBackup,
  point: WantedRestorePoint,
  options: MySqlOptions,
  watch?: SearchWatch,
): Promise<RestorePlan> {
  // Restoring to the end of the intact part would silently lose the rest.
  if (point.kind === 'end' && backup.faults.some(({ to }) => to === null))
    throw new BackupError('BACKUP_DAMAGED', 'The end of the log is lost.');
  if (backup.segments.length === 0)
    throw new BackupError(
      'RESTORE_MOMENT_UNKNOWN',
      `the backup in ${backup.store.location} has nothing yet`,
    );
  const { last, clockWarning } = await findRestorePoint(backup, point, watch);
  const source = await backupSource(backup, last, options);
  return { backup, last, clockWarning, source, ...(await neighboursOf(backup, last)) };
}

async function advice(backup: StoredBackup): Promise<string> {
  const spans = stretchesOf(backup.segments).flatMap((one) => spanOf(one, backup.identity) ?? []);
  const end = spans.at(-1)?.end;
  const { previous = null } = end === undefined ? {} : await neighboursOf(backup, end.last);
  if (previous === null) return 'No intact transaction can be restored.';
  return `Everything up to ${timeText(previous.commitMs)} is intact. To restore it, give --to-gtid ${previous.gtid}`;
}

/** Says what was understood, where the restore stops, and what it starts from. */
export function planText(plan: RestorePlan, point: WantedRestorePoint): string {
  const { backup, previous, next, source } = plan;
  const [start = null] = source.starts;
  const facts: readonly (readonly [string, string])[] = [
    ['Restore point', restorePointText(point, backup)],
    ['Last included', transactionText(previous, 'nothing after the start')],
    ['Stops before', transactionText(next, 'nothing: the backup has no next transaction')],
    [
      'Starts from',
      start === null
        ? 'an empty server'
        : `the snapshot of ${timeText(start.takenAt)}, taken on ${start.takenBy}`,
    ],
  ];
  const lines = facts.map(
    ([label, text]) => `${label}:`.padEnd(16) + text.replaceAll('\n', `\n${' '.repeat(16)}`),
  );
  return [...lines, ...warningsOf(plan, point).map((text) => `Warning: ${text}`)].join('\n');
}

function restorePointText(point: WantedRestorePoint, { segments }: StoredBackup): string {
  const end = endOf(segments.at(-1) ?? null);
  switch (point.kind) {
    case 'end':
      return `the end of the backup${end === null ? '' : `: all that was acknowledged until ${timeText(end)}`}`;
    case 'to-time':
      return timeText(point.ms);
    case 'to-gtid':
      return `after ${point.gtid}`;
    case 'before-gtid':
      return `before ${point.gtid}`;
    case 'before':
      return `before ${point.statement}`;
  }
}

function transactionText(transaction: BackupTransaction | null, otherwise: string): string {
  if (transaction === null) return otherwise;
  return `${effectText(transaction)}\n${timeText(transaction.commitMs)}, GTID ${transaction.gtid}`;
}

function warningsOf(plan: RestorePlan, point: WantedRestorePoint): readonly string[] {
  const { faults, rebuilt } = plan.backup;
  return [
    ...faults.map(({ what }) => what),
    ...rebuilt.map((name) => `${name} is damaged or missing, and was rebuilt from other objects.`),
    ...(plan.clockWarning === undefined ? [] : [plan.clockWarning]),
    ...(point.kind === 'to-time' ? dateWarnings(plan, point.ms) : []),
  ];
}

/** No transaction in the backup shows that the snapshot is older than the restore point. */
function dateWarnings({ backup, previous, source }: RestorePlan, ms: number): readonly string[] {
  const start = backup.identity.snapshots.find(({ index }) => index === source.starts[0]?.index);
  if (previous !== null || start === undefined || Date.parse(start.copiedAt ?? '') <= ms) return [];
  return [
    `only the date of the snapshot shows that it is older than the restore point. If the clock of ${start.takenBy} was behind then, it has later transactions.`,
  ];
}
