import { latin1 } from '../../../base/bytes.ts';
import { SqlLexer, type SqlToken } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { ScriptSteps } from './script-steps.ts';
import { Statement } from './statement.ts';
import { textOf } from './table-steps.ts';
import type { PlacedStatement, TokenSpan, WrittenText } from './text-edits.ts';

export interface PreparedText extends PlacedStatement {
  readonly sql: string;
}

/** The string or the variable after `PREPARE name FROM`, as the client wrote it. */
export function sourceOf(prepare: Statement, written: WrittenText): string {
  return written(3, prepare.mark(3) === '@' ? prepare.tokens.length : 4);
}

/** Asks the server for the statement in `PREPARE name FROM 'text'` or `PREPARE name FROM @text`. */
export function* preparedBy(prepare: Statement, written: WrittenText): ScriptSteps<PreparedText> {
  const { context } = prepare;
  const sql = yield* textOf(sourceOf(prepare, written));
  const tokens: SqlToken[] = [];
  const spans: TokenSpan[] = [];
  const lexer = new SqlLexer((token, start, end) => {
    if (token.kind === 'mark' && token.text === ';') return;
    tokens.push(token);
    spans.push({ start, end });
  });
  lexer.dialect = context.dialect;
  lexer.push(latin1(sql));
  lexer.end();
  return { statement: new Statement(tokens, context), spans, sql };
}
