import { quoteForShell } from '../../../base/shell-quote.ts';
import type { WatchedBackup } from './backup-report.ts';
import { commandContextOf } from './command-context.ts';
import type { NodeStatus } from './node-status.ts';
import { type Problem, type ProblemCode, problemOf } from './problems.ts';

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
    // Which node has the newest report changes by chance, and the history would record each change.
    const status =
      statuses.find(({ node }) => node === report?.runsOn) ??
      statuses.find(({ backups }) => backups?.some((one) => one.target === target)) ??
      seenBy;
    const problem = (code: ProblemCode, text: string): Problem =>
      problemOf(
        { code, nodes: [status.node], text: `the backup ${target} ${text}` },
        commandContextOf(status),
      );
    const problems: Problem[] = [];
    if (isLate(backup))
      problems.push({
        ...problem('backup-late', lateText(backup)),
        ...restartRemedy(backup, seenBy),
      });
    if (report?.gap) problems.push(problem('backup-gap', `has a gap: ${report.gap}`));
    if (report?.proofFailure)
      problems.push(problem('backup-proof', `failed its proof: ${report.proofFailure}`));
    return problems;
  });
}

/** A node restarts its own backup process, but nothing restarts a `binraft backup --follow`. */
function restartRemedy(
  backup: WatchedBackup,
  { node, raft }: NodeStatus,
): Pick<Problem, 'advice' | 'command'> | null {
  if (backup.report === null || !hasStopped(backup)) return null;
  const { target, runsOn } = backup.report;
  const path = target.startsWith(`${runsOn}:`) ? target.slice(runsOn.length + 1) : target;
  const isMember = runsOn === node || raft.peers.some(({ id }) => id === runsOn);
  if (isMember && path === target) return null;
  return {
    advice: `Newer commits are not backed up. Start the backup again on ${runsOn}, with the options that it had:`,
    command: `binraft backup ${quoteForShell(path)} --follow`,
  };
}

function hasStopped({ report, silentMs }: WatchedBackup): boolean {
  return report?.state === 'stopped' || silentMs > lagMsMax / 2;
}

function lateText(backup: WatchedBackup): string {
  const { report, lagMs } = backup;
  const late = `is ${Math.round((lagMs ?? 0) / 1000)} s behind`;
  if (report === null) return `${late}: no node has been able to start it`;
  const { runsOn, failure } = report;
  if (failure !== null) return `${late} on ${runsOn}: ${failure}`;
  return hasStopped(backup)
    ? `${late}: its process on ${runsOn} has stopped`
    : `${late}, and is catching up on ${runsOn}`;
}
