import { ddlHeadOf, isWord, nameLength, objectAt } from '../../formats/sql/ddl-objects.ts';
import { type DdlToken, ddlTokensOfText } from '../../formats/sql/statement-tokens.ts';
import { utf8Collation } from '../../replication/replay/statements/logged-sql.ts';
import { loggedDialect } from '../../replication/replay/statements/statement-text.ts';

/** An event's status, as `information_schema.EVENTS` names it in MySQL 8.2 and later. */
export type EventStatus = 'ENABLED' | 'DISABLED' | 'REPLICA_SIDE_DISABLED';

export interface EventName {
  readonly schema: string;
  readonly name: string;
}

/** What a `CREATE EVENT` or `ALTER EVENT` did to the name and the status of an event. */
export interface EventStatement {
  readonly before: EventName;
  /** Differs from `before` after `RENAME TO`. */
  readonly after: EventName;
  /** Null when the statement leaves the status as it was. */
  readonly status: EventStatus | null;
}

/** The settings of the session that ran a statement. */
export interface StatementSession {
  readonly schema: string;
  readonly sqlMode: bigint;
}

/**
 * Reads the head of a statement from the binlog, up to the event's body. The server has accepted
 * the statement, so its syntax is right. Null for any other kind of statement.
 */
export function readEventStatement(sql: string, session: StatementSession): EventStatement | null {
  const dialect = loggedDialect({ ...session, clientCollation: utf8Collation });
  const tokens = ddlTokensOfText(sql, dialect);
  const head = ddlHeadOf(tokens);
  if (head?.kind !== 'event' || !isWord(tokens[0], 'create', 'alter')) return null;
  const nameAt = (at: number): EventName => {
    const { schema, table } = objectAt(tokens, at, session.schema);
    return { schema, name: table };
  };
  const before = nameAt(head.nameAt);
  let after = before;
  let status: EventStatus | null = isWord(tokens[0], 'create') ? 'ENABLED' : null;
  for (let at = head.nameAt + nameLength(tokens, head.nameAt); at < tokens.length; at += 1) {
    const word = clauseWord(tokens, at);
    if (word === 'do') break;
    if (word === 'rename') after = nameAt(at + 2);
    status = statusOf(word, tokens[at + 1]) ?? status;
  }
  return { before, after, status };
}

/** Empty for a variable, the event's new name, and anything in parentheses. */
function clauseWord(tokens: readonly DdlToken[], at: number): string {
  const token = tokens[at];
  return token?.depth === 0 && !isWord(tokens[at - 1], '@', 'to') ? token.word : '';
}

function statusOf(word: string, next: DdlToken | undefined): EventStatus | null {
  if (word === 'disable') return isWord(next, 'on') ? 'REPLICA_SIDE_DISABLED' : 'DISABLED';
  return word === 'enable' ? 'ENABLED' : null;
}
