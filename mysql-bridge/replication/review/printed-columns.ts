import { characterSetOf } from '../../formats/charsets/character-sets.ts';
import { isWord } from '../../formats/sql/ddl-objects.ts';
import type { DdlToken } from '../../formats/sql/statement-tokens.ts';
import { elementsOf, isColumn } from '../../formats/sql/table-elements.ts';
import type { LoggedSql } from '../replay/statements/logged-sql.ts';
import { stringLiteral, stringValue, type TextEdit } from '../replay/statements/statement-text.ts';
import type { ReadSql } from './reviewed-statement.ts';

// When MySQL prints a column for the binlog, it rounds the default of a FLOAT to six digits, and
// writes `?` for each four-byte character in the members of an ENUM or SET. These functions take
// both from the column as the client wrote it. Pure.

/** The tokens of a column's definition, beginning with its name. */
export type ColumnTokens = readonly DdlToken[];

/** The words that can follow the literal after DEFAULT. */
const attributes =
  /^(?:auto_increment|check|collate|column_format|comment|constraint|default|(?:secondary_)?engine_attribute|(?:in)?visible|key|not|null|on|primary|references|serial|srid|storage|unique)$/;
const fourByteCharacter = /[\u{10000}-\u{10ffff}]/gu;
const fourByteSets = /^(?:utf8mb4|utf16|utf16le|utf32|gb18030|binary)$/;

export function columnsOf({ list, tokens }: ReadSql): readonly ColumnTokens[] {
  return elementsOf(list)
    .filter((element) => isColumn(list, element))
    .map(({ from, to }) => tokens.slice(from, to));
}

export function sameColumnIn(
  columns: readonly ColumnTokens[],
  [name]: ColumnTokens,
): ColumnTokens | undefined {
  return columns.find(([other]) => other?.name.toLowerCase() === name?.name.toLowerCase());
}

/** The default of a printed FLOAT, if it may be rounded. One with (M,D) is printed in full. */
export function roundedDefault(printed: ColumnTokens): DdlToken | null {
  if (!isWord(printed[1], 'float') || isWord(printed[2], '(')) return null;
  const value = printed.find((_, at) => isWord(printed[at - 1], 'default'));
  return value?.kind === 'text' && Number(value.text) !== 0 ? value : null;
}

/** A column that the query has supplied needs none: MySQL has rounded its default as well. */
export function exactDefault(printed: ColumnTokens, sent: ColumnTokens): readonly TextEdit[] {
  const rounded = roundedDefault(printed);
  const rest = sent.slice(sent.findLastIndex((token) => isWord(token, 'default')) + 1);
  const end = rest.findIndex(({ kind, text }) => kind === 'word' && attributes.test(text));
  const literal = rest
    .slice(0, end === -1 ? undefined : end)
    .map(({ start, written }, at) => (start === rest[at - 1]?.end ? written : ` ${written}`))
    .join('')
    .replaceAll('"', "'")
    .trim();
  const value = Math.fround(Number(literal.replaceAll("'", '')));
  if (rounded === null || value === Math.fround(Number(rounded.text))) return [];
  return [{ ...rounded, text: literal }];
}

/** The members of a printed ENUM or SET, if one of them may have lost a character. */
export function doubtfulMembers(printed: ColumnTokens): readonly DdlToken[] {
  const members = membersOf(printed).map((member) => member.at(-1));
  const set = printed.find((_, at) => isWord(printed[at - 2], 'character'))?.text;
  const mayBeLost = set === undefined || fourByteSets.test(set);
  const isDoubtful = mayBeLost && members.some((member) => member?.text.includes('?'));
  return isDoubtful ? members.filter((member) => member !== undefined) : [];
}

/** `session` has the settings under which the client wrote its column. */
export function exactMembers(
  printed: ColumnTokens,
  sent: ColumnTokens,
  session: LoggedSql,
): readonly TextEdit[] {
  const written = membersOf(sent);
  return doubtfulMembers(printed).flatMap((member, at) => {
    const tokens = written[at] ?? [];
    const [first] = tokens;
    if (first === undefined || !member.text.includes('?')) return [];
    // A hexadecimal or binary literal.
    if (first.kind === 'word')
      return [{ ...member, text: tokens.map((one) => one.written).join('') }];
    const value = stringValue(first.written, session);
    // MySQL has converted the literal to the character set of the connection.
    const isKept = fourByteSets.test(characterSetOf(session.connectionCollation));
    if (!isKept || value.search(fourByteCharacter) === -1) return [];
    const literal = stringLiteral(value, { ...session, sqlMode: 0n });
    return [{ ...member, text: Buffer.from(literal).toString('latin1') }];
  });
}

/** The tokens of each member. Empty for a column of another type. */
function membersOf(column: ColumnTokens): readonly ColumnTokens[] {
  if (!isWord(column[1], 'enum', 'set')) return [];
  const members: DdlToken[][] = [[]];
  const end = column.findIndex((token) => isWord(token, ')'));
  for (const token of column.slice(3, end)) {
    if (isWord(token, ',')) members.push([]);
    else members.at(-1)?.push(token);
  }
  return members;
}
