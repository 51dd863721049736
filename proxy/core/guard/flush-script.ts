import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import type { OwnAnswer, Script } from '../own-statements.ts';
import { askNode, newTicket, unconfirmedAnswer } from './request-steps.ts';
import type { Statement } from './statement.ts';

// MySQL ties FLUSH LOGS to the privilege RELOAD, which also allows RESET BINARY LOGS, and so the
// loss of acknowledged commits. The administrator lacks it, and the node flushes the logs instead.

/**
 * These options are no-ops: the grant tables change only by account statements, host names are not
 * resolved, and the node manages the relay log.
 */
const needless = /^(?:privileges|hosts|relay)$/;
const logs = /^(?:logs|binary|engine|error|general|slow)$/;

/** Null for a FLUSH that never needs RELOAD. */
export function flushScriptOf(statement: Statement): (() => Script) | null {
  const from = statement.after(1, 'local', 'no_write_to_binlog');
  if (/^tables?$/.test(statement.word(from))) return null;
  const options = statement
    .listed({ from, to: statement.tokens.length })
    .map((at) => statement.word(at));
  if (!options.some(needsReload)) return null;
  return () => flushScript(options, from === 1 ? 'FLUSH' : 'FLUSH LOCAL');
}

/** `options` has the first word of each option of the client's command. */
export function* flushScript(options: readonly string[], verb = 'FLUSH'): Script {
  const answer: OwnAnswer = yield null;
  if (answer.error !== ErrorNumber.specificAccessDenied) return answer;
  // This harmless statement needs one of the privileges that stand for RELOAD.
  if ((yield 'FLUSH LOCAL OPTIMIZER_COSTS').error !== null) return answer;
  if (options.some((option) => logs.test(option))) {
    const kind = options.includes('logs') || options.includes('binary') ? 'rotate' : 'reopen';
    if ((yield* askNode(kind, yield* newTicket())) !== 'done') return unconfirmedAnswer('FLUSH');
  }
  const rest = options.filter((option) => !needsReload(option));
  return rest.length === 0 ? 'DO 0' : `${verb} ${rest.join(', ')}`;
}

function needsReload(option: string): boolean {
  return logs.test(option) || needless.test(option);
}
