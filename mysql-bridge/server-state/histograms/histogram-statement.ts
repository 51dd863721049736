import { isWord, nameLength, objectAt } from '../../formats/sql/ddl-objects.ts';
import { ddlTokensOfText } from '../../formats/sql/statement-tokens.ts';
import { utf8Collation } from '../../replication/replay/statements/logged-sql.ts';
import { loggedDialect } from '../../replication/replay/statements/statement-text.ts';
import type { StatementSession } from '../events/event-statement.ts';

export interface ColumnName {
  readonly schema: string;
  readonly table: string;
  readonly column: string;
}

export interface Sampling {
  readonly buckets: number;
  readonly isAutomatic: boolean;
}

export interface HistogramChange extends ColumnName {
  /** Null if the histogram was dropped. */
  readonly sampling: Sampling | null;
}

const defaultBuckets = 100;

/**
 * What a logged `ANALYZE TABLE … HISTOGRAM` did to each column; nothing for another statement. The
 * server has accepted the statement, so its syntax is right.
 */
export function readHistogramStatement(
  sql: string,
  session: StatementSession,
): readonly HistogramChange[] {
  const dialect = loggedDialect({ ...session, clientCollation: utf8Collation });
  const tokens = ddlTokensOfText(sql, dialect);
  if (!isWord(tokens[0], 'analyze')) return [];
  const verbAt = 2 + nameLength(tokens, 2);
  if (!isWord(tokens[verbAt], 'update', 'drop')) return [];
  const { schema, table } = objectAt(tokens, 2, session.schema);
  let lastAt = verbAt + 3;
  while (isWord(tokens[lastAt + 1], ',')) lastAt += 2;
  const options = tokens.slice(lastAt + 1);
  const sampling = {
    buckets: isWord(options[0], 'with') ? Number(options[1]?.word) : defaultBuckets,
    isAutomatic: options.some((token) => isWord(token, 'auto')),
  };
  return tokens
    .slice(verbAt + 3, lastAt + 1)
    .filter((token) => !isWord(token, ','))
    .map(({ name }) => ({
      schema,
      table,
      column: name,
      sampling: isWord(tokens[verbAt], 'drop') ? null : sampling,
    }));
}
