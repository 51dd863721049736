import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { aborted } from '../../base/aborted.ts';
import { replaceFileSync } from '../../base/durable-files.ts';
import { quoteForShell } from '../../base/shell-quote.ts';
import { storedTable } from '../../mysql-bridge/formats/sql/table-names.ts';
import type { TableName } from '../../mysql-bridge/formats/sql/table-sql.ts';
import type { ReplayDecision } from '../../mysql-bridge/replication/replay/decisions/decision.ts';
import { rootPasswordName } from '../../mysql-bridge/server/disk/data-directory.ts';
import { hasLowerCaseNames } from '../../mysql-bridge/server/options/option-names.ts';
import { BackupError } from '../../node/backup/errors.ts';
import type { ObjectStore } from '../../node/backup/store/object-store.ts';
import type { ImportTarget } from '../import/cluster-connection.ts';
import { shortPath } from '../text/shell-words.ts';
import { writeClientScript } from '../up/client-script.ts';
import { type CopyBackShell, copyBack, hasRestored, settleEarlierSwap } from './copy-back.ts';
import type { DoubtKind } from './doubt-kinds.ts';
import { acceptOptions } from './doubts.ts';
import type { SearchWatch, WantedRestorePoint } from './find-restore-point.ts';
import { foundCluster } from './found-cluster.ts';
import type { ReadLaterLog } from './later-writes.ts';
import { planFromStore, planText, type RestorePlan } from './plan-restore.ts';
import type { Restoration, RestoreShell, RestoreSource } from './restoration.ts';
import { restore, withDecisions } from './restoration.ts';
import { type MySqlOptions, mergedOptions, optionSourcesText } from './restore-options.ts';
import { briefMs } from './restore-progress.ts';
import { type CopyBackRequest, distinct } from './swap-attempt.ts';
import { connectForSwap } from './swap-session.ts';
import { transactionTable } from './transaction-text.ts';

/** The use of the restored data. `into` is the directory that gets it. */
export type RestoreUse =
  | { readonly kind: 'dry-run' }
  | { readonly kind: 'serve' | 'exit' | 'cluster'; readonly into: string }
  | {
      readonly kind: 'copy-back';
      readonly into: string;
      readonly tables: readonly TableName[];
      readonly target: ImportTarget;
      readonly consent: CopyBackRequest['consent'];
      laterLog(
        plan: RestorePlan,
        shell: Pick<CopyBackShell, 'clock' | 'signal'>,
      ): Promise<ReadLaterLog>;
    };

export interface RestoreOptions {
  readonly store: ObjectStore;
  readonly point: WantedRestorePoint;
  readonly use: RestoreUse;
  /** The values of `--mysql-option`. */
  readonly mysqlOptions: MySqlOptions;
  /** The values of `--replace` and `--skip`. */
  readonly decisions: readonly ReplayDecision[];
  /** The values of `--accept`. */
  readonly accepted?: readonly DoubtKind[];
  readonly port: number;
}

/** `binraft restore`: builds a standalone server with the cluster's data at a point in time. */
export async function runRestore(
  { store, point, use, mysqlOptions, decisions, accepted = [], port }: RestoreOptions,
  shell: RestoreShell,
  signal: AbortSignal,
): Promise<void> {
  const { terminal } = shell;
  // Applications may be waiting for this, so it does not depend on the backup.
  const earlier =
    use.kind === 'copy-back' ? await settleEarlierSwap(swapShell(use, shell, signal)) : null;
  const dated = point.kind === 'to-time' ? { ...point, nowMs: shell.clock.wallMs() } : point;
  const plan = await planFromStore(store, dated, mysqlOptions, searchWatch(shell, signal));
  const source = { ...withDecisions(plan.source, decisions), accepted };
  terminal.line(planText(plan, point));
  if (use.kind === 'dry-run') return terminal.line(dryRunText(source));
  const { into } = use;
  if (use.kind === 'cluster') return await foundCluster(source, { into, port }, shell, signal);

  const readable = { ...source, acceptsDamagedPages: true };
  if (use.kind === 'copy-back') {
    const isLowerCase = hasLowerCaseNames(mergedOptions(source.options));
    const tables = distinct(use.tables.map((table) => storedTable(table, isLowerCase)));
    const gtids = source.wanted.toString();
    if (hasRestored(earlier, tables, gtids))
      return terminal.line('The interrupted swap was to this point, so nothing is left to do.');
    // MySQL returns no rows from a damaged page, and the copy is compared with the whole table.
    const used = {
      ...readable,
      usedTables: tables,
      accepted: [...accepted, 'damaged-pages' as const],
    };
    await using restored = await restore(used, { directory: into, port }, shell, signal);
    const isNamed = point.kind === 'before' || point.kind === 'before-gtid';
    const request = {
      tables,
      isLowerCase,
      restored,
      point: gtids,
      readLaterLog: await use.laterLog(plan, { ...shell, signal }),
      mistake: isNamed ? (plan.next?.gtid ?? null) : null,
      consent: use.consent,
    };
    return await copyBack(request, swapShell(use, shell, signal));
  }
  await using restored = await restore(readable, { directory: into, port }, shell, signal);
  terminal.line(usageText(restored, { into, port, isServing: use.kind === 'serve' }));
  if (use.kind === 'serve') await Promise.race([aborted(signal), restored.ended]);
}

function dryRunText({ mysqlSeries, options, doubtsFrom, starts }: RestoreSource): string {
  return [
    `MySQL series: ${mysqlSeries ?? 'not recorded'}`,
    optionSourcesText(options),
    ...(doubtsFrom?.(starts[0] ?? null) ?? []).map(
      (doubt) => `The restore needs${acceptOptions([doubt])}: ${doubt.text}`,
    ),
    'This was a dry run: nothing was written.',
  ].join('\n');
}

function swapShell(
  { target }: { readonly target: ImportTarget },
  { terminal, clock }: RestoreShell,
  signal: AbortSignal,
): CopyBackShell {
  return { terminal, clock, signal, connect: () => connectForSwap(target) };
}

/** Shows a long search, and its newest match, for which the user need not wait any longer. */
function searchWatch({ terminal, clock }: RestoreShell, signal: AbortSignal): SearchWatch {
  const begunMs = clock.monotonicMs();
  let isMatchShown = false;
  return (share, match) => {
    if (signal.aborted) throw new BackupError('RESTORE_INCOMPLETE', 'it was stopped');
    if (clock.monotonicMs() - begunMs < briefMs) return;
    if (match !== undefined && !isMatchShown && share < 1) {
      isMatchShown = true;
      terminal.line(transactionTable([match]));
      terminal.line(
        `This is the newest match. To skip the search for others, give --before-gtid ${match.gtid}`,
      );
    }
    terminal.progress('searching the log', share);
  };
}

/** Writes the files with which the `mysql` client reaches the server, and says how to use them. */
function usageText(
  { installation, server }: Restoration,
  {
    into,
    port,
    isServing,
  }: { readonly into: string; readonly port: number; readonly isServing: boolean },
): string {
  const client = join(into, 'client.cnf');
  const password = readFileSync(join(into, rootPasswordName), 'utf8').trim();
  const settings = `user="root"\npassword="${password}"\nsocket="${server.socketPath}"`;
  replaceFileSync(client, `[client]\n${settings}\n`);
  const mysql = quoteForShell(writeClientScript(into, installation));
  writeClientScript(into, installation, 'mysqldump');
  return [
    isServing
      ? `It is restored, and answers read-only, at port ${port} and for root at its socket:`
      : 'It is restored. The same command without --exit runs it.',
    '',
    `  ${mysql} --defaults-file=${quoteForShell(shortPath(client))}`,
    '',
    'To copy a table back into the cluster, repeat this command with --copy-back SCHEMA.TABLE.',
    ...(isServing ? ['Ctrl-C stops it. The same command runs it again.'] : []),
  ].join('\n');
}
