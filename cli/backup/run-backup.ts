import { counted } from '../../base/counted.ts';
import { BackupError } from '../../node/backup/errors.ts';
import { openBackup } from '../../node/backup/open-backup.ts';
import { timeText } from '../text/time-text.ts';
import { LogCopy, type LogCopyOptions, type LogCopyShell } from './copy-log.ts';
import { endObstacle } from './restore-warnings.ts';

/** `binraft backup`: runs until everything committed is copied, or until `signal` aborts. */
export async function runBackup(
  options: LogCopyOptions,
  shell: LogCopyShell,
  signal: AbortSignal,
): Promise<void> {
  const written = await new LogCopy(options, shell).run(signal);
  if (written === null) return;
  const count = counted(written.ledger.committed.count, 'transaction');
  const until = written.backup.segments.at(-1)?.completeUntil ?? null;
  shell.terminal.line(
    `${options.store.location} has ${count}, all until ${until === null ? 'an unknown time' : timeText(until)}`,
  );
  if (signal.aborted || Object.keys(written.backup.identity.suspicions).length === 0) return;
  // The writer knows only the newest segments.
  const obstacle = endObstacle(await openBackup(options.store));
  if (obstacle !== null) throw new BackupError('BACKUP_INTERRUPTED', obstacle);
}
