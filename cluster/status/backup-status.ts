import type { WatchedBackup } from './backup-report.ts';
import type { NodeStatus } from './node-status.ts';
import { type Problem, problemOf } from './problems.ts';
import { placeOf } from './status-place.ts';

/** A backup that follows is a second or two behind, and a takeover takes some 15 seconds. */
const lagMsMax = 60_000;

export function isLate({ lagMs }: WatchedBackup): boolean {
  return (lagMs ?? 0) > lagMsMax;
}

/** For each target, the newest report that any node has, and that node. */
export function newestBackups(
  statuses: readonly NodeStatus[],
): readonly (WatchedBackup & { readonly seenBy: NodeStatus })[] {
  const all = statuses.flatMap((seenBy) =>
    (seenBy.backups ?? []).map((one) => ({ ...one, seenBy })),
  );
  // A node that the holder has not reached yet may know only of another process's claim.
  const ageOf = ({ report, silentMs }: WatchedBackup): number =>
    report === null
      ? Number.MAX_SAFE_INTEGER
      : silentMs + (report.state === 'claiming' ? lagMsMax : 0);
  const newestFirst = all.toSorted((left, right) => ageOf(left) - ageOf(right));
  return [...Map.groupBy(newestFirst, ({ target }) => target).values()].flatMap(
    ([newest]) => newest ?? [],
  );
}

export function backupProblems(statuses: readonly NodeStatus[]): Problem[] {
  return newestBackups(statuses).flatMap((backup) => {
    const { target, report, seenBy } = backup;
    const found = [
      ['backup-late', isLate(backup) ? lateText(backup) : null],
      ['backup-gap', report?.gap && `has a gap: ${report.gap}`],
      ['backup-proof', report?.proofFailure && `failed its proof: ${report.proofFailure}`],
    ] as const;
    const status = statuses.find(({ node }) => node === report?.runsOn) ?? seenBy;
    return found.flatMap(([code, text]) =>
      text
        ? problemOf(
            { code, nodes: [status.node], text: `the backup ${target} ${text}` },
            placeOf(status),
          )
        : [],
    );
  });
}

function lateText({ report, silentMs, lagMs }: WatchedBackup): string {
  const late = `is ${Math.round((lagMs ?? 0) / 1000)} s behind`;
  if (report === null) return `${late}: no node has been able to start it`;
  const { runsOn, failure, state } = report;
  if (failure !== null) return `${late} on ${runsOn}: ${failure}`;
  return state === 'stopped' || silentMs > lagMsMax / 2
    ? `${late}: its process on ${runsOn} has stopped`
    : `${late}, and is catching up on ${runsOn}`;
}
