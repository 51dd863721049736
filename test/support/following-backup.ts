import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { openBackup } from '../../node/backup/open-backup.ts';
import { directoryStore } from '../../node/backup/store/directory-store.ts';
import { WriteHistory } from './workload.ts';

const main = fileURLToPath(new URL('../../cli/main.ts', import.meta.url));

/** The maximum lag of a continuous backup. */
export const behindMsMax = 2000;

/** `binraft backup --follow`; `asking` are the options that name a node. */
export function followWithBackup(
  backupDirectory: string,
  asking: readonly string[],
  log: 'ignore' | 'inherit' | number = 'ignore',
): ChildProcess {
  return spawn(process.execPath, [main, 'backup', backupDirectory, '--follow', ...asking], {
    stdio: ['ignore', 'ignore', log],
  });
}

/** The wall-clock time up to which the backup claims to have every acknowledged write. */
export async function completeUntilMs(backupDirectory: string): Promise<number> {
  const { segments } = await openBackup(directoryStore(backupDirectory));
  return Date.parse(segments.at(-1)?.completeUntil ?? '');
}

/** Limits a history to what a backup must contain. Later writes may be present or absent. */
export function promisedUntil(
  { outcomes, ackTimesMs }: WriteHistory,
  wallMs: number,
): WriteHistory {
  let left = ackTimesMs.filter((ms) => performance.timeOrigin + ms < wallMs).length;
  const cut = new WriteHistory();
  for (const [id, outcome] of outcomes) {
    cut.record(id, outcome === 'acked' && left <= 0 ? 'unknown' : outcome);
    if (outcome === 'acked') left -= 1;
  }
  return cut;
}
