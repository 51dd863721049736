import { fromUtf8 } from '../../../base/bytes.ts';
import type { DefinitionQuestion } from '../../formats/protocol/definition-question.ts';
import { collectedText, readAtOnce } from '../../formats/schema/read-statement.ts';
import { refusalText } from '../../formats/schema/refused-form.ts';
import { type CatalogQuery, textOf } from './catalog-queries.ts';
import { SchemaReview } from './schema-review.ts';

/** Answers the proxy's question: why the command is refused, or null if it may run. */
export async function reviewCommand(
  { characterSet, connectionId, statements }: DefinitionQuestion,
  query: CatalogQuery,
): Promise<string | null> {
  const review = await SchemaReview.open(query);
  const [session] = await query(
    `SELECT processlist_db AS name FROM performance_schema.threads WHERE processlist_id = ${connectionId}`,
  );
  let schema = textOf(session, 'name');
  for (const statement of statements) {
    const text = collectedText(statement, characterSet);
    if (/^use \S/i.test(statement)) schema = readAtOnce(fromUtf8(text)).tokens[1]?.name ?? '';
    const refusal = isWrite(statement)
      ? await review.judgeWrite({ text, schema })
      : await review.take({ text, schema }).then((form) => form && refusalText(form));
    if (refusal !== null) return refusal;
  }
  return null;
}

export function isWrite(statement: string): boolean {
  return /^(?:replace|delete) /i.test(statement);
}
