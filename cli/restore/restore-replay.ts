import { silentLogger } from '../../base/logger.ts';
import { visibleLine } from '../../base/visible-text.ts';
import {
  parseOneGtid,
  type ReplayDecision,
} from '../../mysql-bridge/replication/replay/decisions/decision.ts';
import {
  type DecisionLog,
  LoggedDecisions,
} from '../../mysql-bridge/replication/replay/decisions/logged-decisions.ts';
import { listTransaction } from '../../mysql-bridge/replication/replay/decisions/transaction-listing.ts';
import { Replay, type ReplayOptions } from '../../mysql-bridge/replication/replay/replay.ts';
import type { RowGuess } from '../../mysql-bridge/replication/replay/row-guess.ts';
import {
  type ApplierFailure,
  classifyApplierError,
} from '../../mysql-bridge/replication/role/core/applier-errors.ts';
import { BackupError } from '../../node/backup/errors.ts';
import { indentedLines } from '../replay/replay-text.ts';
import type { RestoreDoubt } from './doubts.ts';

export interface RestoreReplayOptions
  extends DecisionLog,
    Pick<ReplayOptions, 'connect' | 'version' | 'clock'> {
  /** They override those in the log, and a later one overrides an earlier one. */
  readonly decisions: readonly ReplayDecision[];
  /** Gets a line for everything that is not applied as it was logged. */
  readonly onNotice: (line: string) => void;
  /** Is called before the transaction that causes the doubt commits. */
  readonly onDoubt: (doubt: RestoreDoubt) => void;
}

/** Feeds a restored server as a node feeds its own. The ledger must have read the whole log. */
export async function restoreReplay(options: RestoreReplayOptions): Promise<Replay> {
  const { onNotice } = options;
  const decisions = new LoggedDecisions(options);
  await decisions.update();
  for (const decision of options.decisions) decisions.known.set(decision.gtid, decision);
  const reported = new Set<string>();
  const report = (line: string): Promise<void> => {
    if (!reported.has(line)) onNotice(line);
    reported.add(line);
    return Promise.resolve();
  };
  return new Replay({
    ...options,
    decisions,
    logger: silentLogger,
    compare: (_, guess) =>
      Promise.resolve(guess.isUnproven ? options.onDoubt(doubtOf(guess)) : undefined),
    onReplaced: (_, { gtid, statements }) =>
      report(
        `Transaction ${gtid} is ${statements.length === 0 ? 'skipped' : 'replaced'}, as an operator has decided.`,
      ),
  });
}

function doubtOf({ table, cause }: RowGuess): RestoreDoubt {
  const shown = `${table.schema}.${table.name}`;
  const text =
    cause === 'index'
      ? `${shown} has a functional index that depends on the time zone, and the log lacks the zone of some rows. Unless your sessions use only the default zone, create that index again afterwards.`
      : `some rows of ${shown} depend on session settings that the log does not show, and that could not be inferred.`;
  return { kind: 'guessed-rows', text, table };
}

/** Backups of version 0.4.0 and earlier record only some options. */
function optionAdvice(failure: ApplierFailure): readonly string[] {
  const error = classifyApplierError(failure);
  if (error.kind !== 'server') return [];
  const option = error.plugin === 'mysql_native_password' ? `${error.plugin}=ON` : 'NAME=VALUE';
  return [
    `The server may lack an option that the cluster had in mysql.options. If so, repeat the command with:\n  --mysql-option ${option}`,
  ];
}

/** Shows the transaction at which a restore has stopped, and the ways past it. */
export async function stoppedAt(log: DecisionLog, failure: ApplierFailure): Promise<BackupError> {
  const { gtid, number, error } = failure;
  const listing = await listTransaction(log, parseOneGtid(gtid));
  const lines = [
    `the server has not got everything: ${gtid}: ${number} ${visibleLine(error)}`,
    indentedLines('The transaction:', listing),
    ...optionAdvice(failure),
    `Repeat the command with one of these options. It continues at this transaction:\n  --replace ${gtid} --with SQL\n  --skip ${gtid}`,
  ];
  return new BackupError('RESTORE_INCOMPLETE', lines.join('\n\n'));
}
