import { quoteForShell } from '../../base/shell-quote.ts';
import {
  barriersOf,
  isUntrusted,
} from '../../mysql-bridge/storage/snapshot/core/snapshot-trust.ts';
import { startsFor } from '../../node/backup/backup-layout.ts';
import type { StoredBackup } from '../../node/backup/stored-backup.ts';
import { asTyped } from '../text/own-command.ts';
import { timeText } from '../text/time-text.ts';

// `backup verify` and `backup list` start no MySQL, so they cannot know that a restore succeeds.

/** The known reasons why a restore may fail although the backup has all its objects. */
export function restoreWarnings({ identity, segments }: StoredBackup): readonly string[] {
  const { proofFailure, snapshots, suspicions } = identity;
  const barriers = barriersOf(suspicions).filter(({ first, last }) =>
    segments.some((segment) => first <= segment.last && segment.first <= last),
  );
  const warnings = barriers.map(({ first, last }) => {
    const next = snapshots.find(({ index }) => index >= last);
    const until =
      next === undefined
        ? 'the backup has a later snapshot'
        : `the snapshot of ${timeText(next.takenAt)}`;
    return `the replicas could not replay the log from index ${first}, so no time can be restored from there until ${until}`;
  });
  return proofFailure === null ? warnings : [...warnings, `the last proof failed: ${proofFailure}`];
}

/** Why no restore reaches the end of the backup without a doubt; null if one may. */
export function endObstacle({ identity, segments }: StoredBackup): string | null {
  const last = segments.at(-1)?.last ?? 0;
  const [start] = startsFor(last, segments, identity);
  if (start === null || (start !== undefined && !isUntrusted(start, identity.suspicions)))
    return null;
  return `the newest transactions cannot be restored, because the backup has no trusted snapshot that leads to them: run \`${asTyped('binraft backup')}\` with --snapshot`;
}

/** Names the command that shows whether MySQL can apply the backup. */
export function restoreAdvice({ store }: StoredBackup): string {
  const key = store.lostKeyRecords === undefined ? '' : ' --key-file FILE';
  const command = asTyped(`binraft restore ${quoteForShell(store.location)}${key} --into DIR`);
  return `Only a restore proves that MySQL can apply the log: \`${command}\``;
}
