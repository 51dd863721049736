import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { labelOf } from '../../formats/schema/refused-form.ts';
import { tieBreaker } from '../../formats/sql/key-change.ts';
import { completedForm } from '../../server/schema/schema-review.ts';
import { loggedDialect } from '../replay/statements/statement-text.ts';
import { type Inquiry, objection, type ReviewedStatement } from './reviewed-statement.ts';

/** A new table without these words is part of no refused form. */
const partsOfForms = /^(?:as|references|spatial|dayname|monthname|fts_doc_id)$/;

/** All commits wait meanwhile. The status names a form that a longer search would have found. */
const searchMsMax = scaledDeadline(250);

/** Only a client can create a stored program, but dynamic SQL can change tables and views. */
export function refusedSchemaInquiry(
  { list, sql, tokens }: ReviewedStatement,
  clock: Clock,
): Inquiry | null {
  const head = `${list.word(0)} ${list.kind}`;
  const isChange =
    /^(?:(?:alter|create|drop) index|(?:alter|rename) table|(?:alter|create) view)$/.test(head);
  const has = (pattern: RegExp): boolean =>
    tokens.some(({ name }) => pattern.test(name.toLowerCase()));
  if (!isChange && !(head === 'create table' && has(partsOfForms))) return null;
  // The proxy adds this column for one sort.
  if (tokens.some(({ name }) => name === tieBreaker)) return null;
  const { clientCollation: collation, schema } = sql;
  const statement = {
    collation,
    schema,
    dialect: loggedDialect(sql),
    text: Buffer.from(sql.text, 'latin1'),
  };
  return async (primary) => {
    const endMs = clock.monotonicMs() + searchMsMax;
    const form = await completedForm(statement, (query) =>
      clock.monotonicMs() < endMs ? primary.ask(query) : Promise.reject(new Error('out of time')),
    );
    if (form === null) return null;
    return objection({ what: labelOf(form.object), reason: form.reason, instead: form.instead });
  };
}
