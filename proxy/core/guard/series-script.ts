import { concatBytes, latin1 } from '../../../base/bytes.ts';
import { ServerStatus, wireHeaderBytes } from '../../../mysql-bridge/formats/protocol/constants.ts';
import { type OwnAnswer, payloadsOf, type Script } from '../own-statements.ts';
import { misledQuestion } from './kept-warnings.ts';
import { answering, answerOf, lastStatus, lastStatusOffset, withCommand } from './script-steps.ts';
import { type CommandPart, type CommandText, sentText } from './sent-statement.ts';
import type { Statement } from './statement.ts';

// A command with several statements is sent in pieces if one of them needs a script, as in
// `CREATE USER …; GRANT RELOAD …` or `DELETE FROM t …; ALTER TABLE t ADD id SERIAL`.

const sequenceOffset = 3;

/** Starts the script for one execution of a statement, if it needs one. */
export type Plan = (inTransaction: boolean) => Script | null;

/** `shown` are the warnings of the previous piece, if its script has cleared them. */
type Piece = (inTransaction: boolean, shown: OwnAnswer | undefined) => Script | null;

export interface PlannedPart extends CommandPart {
  readonly plan: Plan;
}

/** Whether the statement sets up accounts or databases, and is answered with one packet. */
export function setsUpAccounts(statement: Statement): boolean {
  const begin = `${statement.word(0)} ${statement.word(1)} `;
  return (
    /^(?:flush|grant|revoke|use|set (?:password|default|role)|(?:create|alter|drop|rename) (?:user|role|database|schema)) /.test(
      begin,
    ) && statement.find(0, 'random') === statement.tokens.length
  );
}

/** Each of these statements runs with its script, and those between them run together. */
export function seriesPlan(command: CommandText, parts: readonly PlannedPart[]): Plan {
  const between = (start: number, end?: number): readonly Piece[] => {
    const sql = sentText(command, start, end);
    const piece: Piece = (_, shown) => {
      const refusal = shown && misledQuestion(latin1(sql), shown);
      return refusal ? answering(refusal) : withCommand(null, sql);
    };
    return /^[\s;]*$/.test(sql) ? [] : [piece];
  };
  const after = (part?: CommandPart): number => (part ? (part.end ?? command.sql.length) + 1 : 0);
  const plans = parts.flatMap(({ plan, start, end }, at): readonly Piece[] => [
    ...between(after(parts[at - 1]), Math.max(0, start - 1)),
    (inTransaction) => withCommand(plan(inTransaction), sentText(command, start, end)),
  ]);
  const all = [...plans, ...between(after(parts.at(-1)))];
  return (inTransaction) => seriesScript(all, inTransaction);
}

/** Answers as MySQL does: with the result of each statement, up to the first error. */
function* seriesScript(plans: readonly Piece[], wasInTransaction: boolean): Script {
  // A client that has not allowed several statements in one command must get the syntax error.
  if ((yield 'DO 0; DO 0').error !== null) return null;
  const responses: Uint8Array[] = [];
  let inTransaction = wasInTransaction;
  let shown: OwnAnswer | undefined;
  for (const plan of plans) {
    const answer: OwnAnswer = yield* answerOf(plan(inTransaction, shown));
    shown = answer.warnings;
    const response = new Uint8Array(answer.bytes);
    responses.push(response);
    if (answer.error !== null || responses.length === plans.length)
      return { ...answer, bytes: renumbered(concatBytes(responses)) };
    const status = lastStatus(response);
    inTransaction = (status & ServerStatus.inTransaction) !== 0;
    response[lastStatusOffset(response)] = status | ServerStatus.moreResultsExist;
  }
  return null;
}

function renumbered(packets: Uint8Array): Uint8Array {
  let start = 0;
  for (const [index, { length }] of payloadsOf(packets).entries()) {
    packets[start + sequenceOffset] = index + 1;
    start += wireHeaderBytes + length;
  }
  return packets;
}
