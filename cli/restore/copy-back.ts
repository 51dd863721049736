import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../base/clock.ts';
import { counted } from '../../base/counted.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import { visibleLine } from '../../base/visible-text.ts';
import type { SqlAsk } from '../../mysql-bridge/consistency/compare/table-shape.ts';
import { nameOf, type TableName } from '../../mysql-bridge/formats/sql/table-sql.ts';
import { BackupError } from '../../node/backup/errors.ts';
import type { Terminal } from '../text/terminal.ts';
import { type CopyBackRequest, SwapAttempt } from './swap-attempt.ts';
import { hasJournal, removeJournal, type SettledSwap, settleSwap } from './swap-journal.ts';
import { awaitTurn, type SwapSession } from './swap-session.ts';

export interface CopyBackShell {
  readonly terminal: Terminal;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Opens a new session on the cluster's primary. */
  connect(): Promise<SwapSession>;
}

/** Long enough for a failover. */
const settleMsMax = 60_000;
const settlePauseMs = 1000;

/**
 * Finishes or undoes the swap that an earlier run has left, and returns it. Rejects with
 * RESTORE_INCOMPLETE if it remains unfinished.
 */
export async function settleEarlierSwap(shell: CopyBackShell): Promise<SettledSwap | null> {
  using session = await shell.connect();
  if (!(await hasJournal(session.ask))) return null;
  await awaitTurn(session.ask, shell.terminal, shell.signal);
  return await settleEarlier(session.ask, shell.terminal);
}

/** Whether that swap has done what is asked for now. */
export function hasRestored(
  settled: SettledSwap | null,
  tables: readonly TableName[],
  point: string,
): boolean {
  if (settled?.outcome !== 'finished' || settled.plan.point !== point) return false;
  const swapped = settled.plan.swaps.map(({ live }) => live);
  return isDeepStrictEqual(swapped, tables);
}

/**
 * Copies tables of a restored server into the cluster, compares them, and only then swaps all of
 * them with the live tables. Rejects with RESTORE_REFUSED if the live tables are unchanged, and
 * otherwise with RESTORE_INCOMPLETE.
 */
export async function copyBack(request: CopyBackRequest, shell: CopyBackShell): Promise<void> {
  const { terminal, signal } = shell;
  using session = await shell.connect();
  await awaitTurn(session.ask, terminal, signal);
  await settleEarlier(session.ask, terminal);
  const attempt = new SwapAttempt(request, session.ask, shell);
  let settled: SettledSwap | null = null;
  let failure: unknown;
  try {
    await attempt.run();
    settled = await settleSwap(session.ask);
    await removeJournal(session.ask, settled);
  } catch (thrown) {
    failure = thrown;
    // The session may be lost, hold locks, or have the settings of a trigger.
    session[Symbol.dispose]();
    settled = await settleAfter(attempt, { failure, settled }, shell);
  }
  if (settled?.outcome === 'finished') return report(settled, terminal);
  const shown = request.tables.map(nameOf).join(', ');
  const [was, is] = request.tables.length === 1 ? ['was', 'is'] : ['were', 'are'];
  const message = `${shown} ${was} not copied back, and ${is} unchanged: ${messageOf(failure)}.`;
  throw new BackupError('RESTORE_REFUSED', visibleLine(message), failure);
}

async function settleEarlier(cluster: SqlAsk, terminal: Terminal): Promise<SettledSwap | null> {
  if (!(await hasJournal(cluster))) return null;
  const settled = await settleSwap(cluster).catch((cause: unknown) => {
    throw codeOf(cause) === 'RESTORE_REFUSED' ? cause : unfinished(cause);
  });
  await removeJournal(cluster, settled);
  if (settled === null) return null;
  const shown = settled.plan.swaps.map(({ live }) => nameOf(live)).join(', ');
  terminal.line(visibleLine(`An interrupted copy-back of ${shown} is now ${settled.outcome}.`));
  if (settled.outcome === 'finished') report(settled, terminal);
  return settled;
}

/** Does in a new session what the next run would do. It goes on after Ctrl-C. */
async function settleAfter(
  attempt: SwapAttempt,
  known: { readonly failure: unknown; readonly settled: SettledSwap | null },
  shell: CopyBackShell,
): Promise<SettledSwap | null> {
  let { settled } = known;
  await persist(shell, async () => {
    using session = await shell.connect();
    await awaitTurn(session.ask, shell.terminal);
    const found = await settleSwap(session.ask);
    if (isDeepStrictEqual(found?.plan, attempt.plan)) settled = found;
    await removeJournal(session.ask, found);
  }).catch((cause: unknown) => {
    if (attempt.hasBegunSwap) throw unfinished(cause);
    const message = `no table was changed: ${messageOf(known.failure)}. Run the command again, which also removes the unfinished copy`;
    throw new BackupError('RESTORE_REFUSED', message, known.failure);
  });
  if (settled !== null || !attempt.hasBegunSwap) return settled;
  const message = `the swap was interrupted (${messageOf(known.failure)}), and another run has finished or undone it: see what that run has printed`;
  throw new BackupError('RESTORE_INCOMPLETE', message, known.failure);
}

async function persist(
  { terminal, clock }: CopyBackShell,
  work: () => Promise<void>,
): Promise<void> {
  const deadlineMs = clock.monotonicMs() + settleMsMax;
  for (let count = 0; ; count += 1) {
    try {
      return await work();
    } catch (cause) {
      if (clock.monotonicMs() >= deadlineMs) throw cause;
      if (count === 0) terminal.line(`… trying again: ${visibleLine(messageOf(cause))}`);
      await clock.delay(settlePauseMs);
    }
  }
}

function unfinished(cause: unknown): BackupError {
  const message = `the swap is unfinished, and writes to its tables may fail: ${messageOf(cause)}. Remove that cause, and run the command again to finish or undo the swap`;
  return new BackupError('RESTORE_INCOMPLETE', message, cause);
}

function report({ plan, differing }: SettledSwap, terminal: Terminal): void {
  const keptLines = plan.swaps.flatMap(({ kept }) => (kept === null ? [] : nameOf(kept)));
  if (differing.length > 0) {
    const message = `the tables were swapped, but the definition or the triggers of ${differing.join(', ')} are not as planned: check whether somebody has changed them meanwhile. The replaced tables are: ${keptLines.join(', ') || 'none'}`;
    throw new BackupError('RESTORE_INCOMPLETE', visibleLine(message));
  }
  for (const { live, kept, triggers } of plan.swaps) {
    const having = triggers.length === 0 ? '' : `, with ${counted(triggers.length, 'trigger')}`;
    terminal.line(visibleLine(`${nameOf(live)} is restored in the cluster${having}.`));
    if (kept !== null)
      terminal.line(visibleLine(`The table that it replaced is kept as ${nameOf(kept)}.`));
  }
}
