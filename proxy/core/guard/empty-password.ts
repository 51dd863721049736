import type { Statement } from './statement.ts';

// MySQL 8 logs `ALTER USER u IDENTIFIED BY ''` exactly like `ALTER USER u IDENTIFIED WITH plugin`,
// which also expires the password. So the proxy writes the account and its empty password twice.
// That changes nothing on the primary, and tells the two apart in the log for
// `mysql-bridge/replication/replay/statements/accounts.ts`. SET PASSWORD is logged correctly, but
// it needs a privilege on the schema `mysql`.

/** The indexes of the first and the last token of a clause. */
interface Clause {
  readonly from: number;
  readonly at: number;
}

const loggedCorrectlySince = 90700;

/** The clauses of an ALTER USER that must be written twice. */
export function emptyPasswordClauses(statement: Statement): readonly Clause[] {
  const { tokens, context } = statement;
  if (context.dialect.serverVersion >= loggedCorrectlySince) return [];
  const starts = statement.listed({ from: statement.after(2, 'if', 'exists'), to: tokens.length });
  const clauses = starts.flatMap((from, index) => {
    const identifiedAt = statement.find(from + 1, 'identified');
    const at = identifiedAt + (statement.word(identifiedAt + 1) === 'with' ? 4 : 2);
    const isEmptied =
      at < (starts[index + 1] ?? tokens.length) &&
      ['by', 'as'].includes(statement.word(at - 1)) &&
      tokens[at]?.text === '';
    // USER() cannot be in a list, and the current password can be replaced only once.
    const isOwnChange =
      (statement.word(from) === 'user' && statement.mark(from + 1) === '(') ||
      statement.word(at + 1) === 'replace';
    return isEmptied && !isOwnChange ? [{ from, at }] : [];
  });
  // A stored program from a dump has the clause twice already.
  const texts = clauses.map(({ from, at }) => JSON.stringify(tokens.slice(from, at)));
  return clauses.filter((_, at) => texts[at] !== texts[at - 1] && texts[at] !== texts[at + 1]);
}

/** A part of a versioned comment cannot be repeated. */
export function writtenTwice(clause: string): string {
  return /\/\*|\*\//.test(clause) ? clause : `${clause}, ${clause}`;
}
