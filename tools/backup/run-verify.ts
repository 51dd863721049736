import { openArchive } from '../../backup/archive.ts';
import type { ArchiveFault } from '../../backup/archive-plan.ts';
import { endOf } from '../../backup/archive-plan.ts';
import type { ObjectStore } from '../../backup/store/object-store.ts';
import { verifyArchive } from '../../backup/verify.ts';
import { GtidSet } from '../../mysql-bridge/binlog/gtid-set.ts';
import type { Terminal } from '../text/terminal.ts';

/** `binraft backup verify`. Answers the exit status: 1 when something is damaged or missing. */
export async function runVerify(
  store: ObjectStore,
  { terminal }: { readonly terminal: Terminal },
): Promise<number> {
  const archive = await openArchive(store);
  const report = await verifyArchive(archive, (share) => terminal.progress('reading', share));
  for (const fault of report.faults) terminal.line(faultText(fault));
  for (const text of report.damagedSnapshots) terminal.line(text);
  const { pieces, bytes, spans, faults, damagedSnapshots } = report;
  const isWhole = faults.length + damagedSnapshots.length === 0;
  const size = `${counted(archive.identity.snapshots.length, 'snapshot')}, ${counted(pieces, 'piece')} of the log, ${(bytes / 1e6).toFixed(1)} MB`;
  terminal.line(`${isWhole ? 'The backup is whole' : 'THE BACKUP IS DAMAGED'}: ${size}.`);
  if (spans.length === 0) terminal.line('Nothing can be restored.');
  for (const { since, end } of spans) {
    const transactions = counted(GtidSet.parse(end.committed).count, 'transaction');
    terminal.line(
      `It can restore any moment ${since === null ? '' : `from about ${since} `}until ${endOf(end) ?? since}: ${transactions}.`,
    );
  }
  return isWhole && spans.length > 0 ? 0 : 1;
}

function counted(count: number | bigint, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${Number(count) === 1 ? '' : 's'}`;
}

function faultText({ from, to, after, until, what }: ArchiveFault): string {
  const range = `log indexes ${from} to ${to ?? 'the end'}`;
  const span = `${after ?? 'the beginning'} to ${until ?? 'the end'}`;
  return `${what}\n  lost: ${range}, committed from ${span}`;
}
