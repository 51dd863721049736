import { atStore } from '../../backup/store/object-store.ts';
import { makeFolder } from '../../base/make-folder.ts';
import { lockFolder } from '../../node/directory/folder-lock.ts';
import { LogCopy, type LogCopyOptions, type LogCopyShell } from './copy-log.ts';
import { isUrl } from './open-store.ts';

/** `binraft backup`: until all is copied that was committed, or until `signal` aborts. */
export async function runBackup(
  options: LogCopyOptions,
  shell: LogCopyShell,
  signal: AbortSignal,
): Promise<void> {
  const { place } = options.store;
  const inUse = `another \`binraft backup\` writes to ${place}; stop it, or give another folder`;
  const lock = isUrl(place) ? null : await lockOf(place, inUse);
  try {
    const written = await new LogCopy(options, shell).run(signal);
    if (written === null) return;
    const count = written.ledger.committed.count.toLocaleString('en');
    const until = written.archive.pieces.at(-1)?.completeUntil ?? 'an unknown time';
    shell.terminal.line(`${place} has ${count} transactions, all until ${until}`);
  } finally {
    lock?.close();
  }
}

async function lockOf(folder: string, inUse: string): ReturnType<typeof lockFolder> {
  await atStore(`make ${folder}`, async () => makeFolder(folder));
  return await lockFolder(folder, 'backup', inUse);
}
