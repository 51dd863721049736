import { counted } from '../../base/counted.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { BackupGap } from '../../node/backup/backup-layout.ts';
import { endOf } from '../../node/backup/backup-layout.ts';
import { openBackup } from '../../node/backup/open-backup.ts';
import type { ObjectStore } from '../../node/backup/store/object-store.ts';
import type { StoredBackup } from '../../node/backup/stored-backup.ts';
import { verifyStoredBackup } from '../../node/backup/verify.ts';
import type { Terminal } from '../text/terminal.ts';
import { timeText } from '../text/time-text.ts';
import { endObstacle, restoreAdvice, restoreWarnings } from './restore-warnings.ts';

/**
 * `binraft backup verify`. Returns the exit status: 1 if anything is damaged or missing, or if a
 * restore of the newest transactions is known to fail.
 */
export async function runVerify(
  store: ObjectStore,
  { terminal }: { readonly terminal: Terminal },
): Promise<number> {
  const backup = await openBackup(store);
  const report = await verifyStoredBackup(backup, (share) => terminal.progress('reading', share));
  for (const fault of report.faults) terminal.line(faultText(fault));
  for (const text of report.damagedSnapshots) terminal.line(text);
  for (const name of report.rebuilt)
    terminal.line(
      `${name} is damaged or missing\n  lost: nothing; the next \`binraft backup\` writes it again`,
    );
  const { pieces, bytes, spans, faults, damagedSnapshots } = report;
  const isWhole = faults.length + damagedSnapshots.length + report.rebuilt.length === 0;
  const size = `${counted(backup.identity.snapshots.length, 'snapshot')}, ${counted(pieces, 'segment')} of the log, ${(bytes / 1e6).toFixed(1)} MB`;
  terminal.line(`${isWhole ? 'The backup is whole' : 'THE BACKUP IS DAMAGED'}: ${size}.`);
  if (spans.length === 0) terminal.line('No time is covered by intact data.');
  for (const { since, end } of spans) {
    const transactions = counted(GtidSet.parse(end.committed).count, 'transaction');
    const until = endOf(end) ?? since;
    terminal.line(
      `It covers the time ${since === null ? '' : `from about ${timeText(since)} `}until ${until === null ? 'its end' : timeText(until)}: ${transactions}.`,
    );
  }
  for (const warning of restoreWarnings(backup)) terminal.line(`Warning: ${warning}`);
  if (spans.length > 0)
    terminal.line(`Checksums and continuity were checked.\n${restoreAdvice(backup)}`);
  return isWhole && spans.length > 0 ? statusOfWhole(backup, terminal) : 1;
}

function statusOfWhole(backup: StoredBackup, terminal: Terminal): number {
  const obstacle = endObstacle(backup);
  if (obstacle !== null) terminal.line(`Warning: ${obstacle}`);
  return obstacle === null && backup.identity.proofFailure === null ? 0 : 1;
}

function faultText({ from, to, after, until, what }: BackupGap): string {
  const range = `log indexes ${from} to ${to ?? 'the end'}`;
  const span = `${after === null ? 'the beginning' : timeText(after)} to ${until === null ? 'the end' : timeText(until)}`;
  return `${what}\n  lost: ${range}, committed from ${span}`;
}
