import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import type { RevokeRequest } from '../../../mysql-bridge/formats/protocol/node-requests.ts';
import { reloadSubstitutes } from '../../../mysql-bridge/formats/protocol/privilege-substitutes.ts';
import type { Script } from '../own-statements.ts';
import { globalPrivileges, grantablePrivileges, grantDenials } from './grant-script.ts';
import { askNode, newTicket, storeAttribute, unconfirmedAnswer } from './request-steps.ts';
import { errorAnswer, type ScriptSteps } from './script-steps.ts';
import type { Statement } from './statement.ts';
import type { WrittenText } from './text-edits.ts';

// MySQL denies REVOKE ALL to an account that is kept out of the schema `mysql`, and MySQL 8 denies
// it most other forms of REVOKE on `*.*` too. So the node revokes for it, in one statement. This
// grants no extra power: an account that can store the request could also drop the user.

const notRevoked = {
  number: ErrorNumber.revokeGrants,
  sqlState: 'HY000',
  message:
    'PROXY_STATEMENT_REFUSED: nothing was revoked; check that each account and privilege exists, and that no account has SYSTEM_USER',
};

/** Runs a REVOKE on `*.*`. */
export function* revokeScript(statement: Statement, written: WrittenText): Script {
  const answer = yield null;
  const isDenied =
    answer.error === ErrorNumber.schemaAccessRestricted || grantDenials.includes(answer.error);
  if (!isDenied || (yield* grantablePrivileges()).length === 0) return answer;
  const request = yield* requestOf(statement, written);
  if (request === null) return answer;
  const ticket = yield* newTicket();
  const stored = yield* storeAttribute({ revokes: { [ticket]: request } });
  if (stored.error !== null) return stored;
  // The account that loses its privileges must not be able to forge the receipt.
  const isNode = `IN (SELECT PROCESSLIST_ID FROM performance_schema.threads
    WHERE PROCESSLIST_USER IN ('${statement.context.reservedUsers.join("', '")}'))`;
  const outcome = yield* askNode('revoke', ticket, isNode);
  if (outcome === 'done') return 'DO 0';
  yield* storeAttribute({ revokes: { [ticket]: null } });
  return outcome === 'failed' ? errorAnswer(notRevoked) : unconfirmedAnswer('REVOKE');
}

/** Null if an account is not given by its name. */
function* requestOf(statement: Statement, written: WrittenText): ScriptSteps<RevokeRequest | null> {
  const from = statement.find(1, 'from') + 1;
  const to = statement.find(from, 'ignore');
  const starts = statement.listed({ from, to });
  const accounts: RevokeRequest['accounts'][number][] = [];
  for (const [index, at] of starts.entries()) {
    if (statement.word(at) === 'current_user') return null;
    const end = (starts[index + 1] ?? to + 1) - 1;
    const names = [written(at, at + 1), written(at + 2, end) || '%'].map(
      (name) => `HEX(CONVERT(${literalOf(name, statement)} USING utf8mb4))`,
    );
    const [user, host] = (yield `SELECT ${names.join(', ')} LIMIT 1`).rows[0] ?? [];
    if (user === undefined || host === undefined) return null;
    accounts.push({ user, host });
  }
  const privileges = (globalPrivileges(statement) ?? [])
    .flatMap((name) => (name === 'RELOAD' ? [name, ...reloadSubstitutes] : name))
    .join(', ');
  return { privileges, accounts, ignoresUnknown: to < statement.tokens.length };
}

/** A user or a host, however it is quoted, as a string. */
function literalOf(name: string, { context: { dialect } }: Statement): string {
  const quote = name.charAt(0);
  if (quote === "'" || (quote === '"' && !dialect.hasAnsiQuotes)) return name;
  const plain = /[`"]/.test(quote) ? name.slice(1, -1).replaceAll(quote + quote, quote) : name;
  return `'${plain.replaceAll(dialect.hasEscapes ? /['\\]/g : /'/g, '$&$&')}'`;
}
