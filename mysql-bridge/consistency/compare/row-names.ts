import { cutText } from '../../../base/cut-text.ts';
import type { Key, RowRange } from '../../formats/sql/table-sql.ts';
import type { ComparedTable } from './compare-protocol.ts';
import type { ComparedViews } from './compared-views.ts';

export const namedRowsMax = 5;
const shownLengthMax = 60;

/** Names the first rows that differ in a range in which the primary has at most one row. */
export async function nameRows(
  views: ComparedViews,
  table: ComparedTable,
  range: RowRange,
): Promise<readonly string[]> {
  const names: string[] = [];
  let { after } = range;
  for (let step = 0; step <= namedRowsMax && names.length < namedRowsMax; step += 1) {
    const row = await nextRow(views, table, after);
    if (row === null) break;
    const { key, columns, answers } = row;
    const lacking = answers.filter(({ rows }) => rows === 0).map(({ node }) => node);
    const values = key.map((part, at) => `${columns[at]} = ${keyText([part])}`);
    const how = lacking.length > 0 ? `is missing on ${lacking.join(', ')}` : 'has other values';
    if (new Set(answers.map(({ text }) => text)).size > 1)
      names.push(`the row with ${values.join(' and ')} ${how}`);
    if (JSON.stringify(key) === JSON.stringify(range.upTo)) break;
    after = key;
  }
  return names;
}

export function keyText(key: Key): string {
  const parts = key.map(({ shown }) =>
    shown.length > shownLengthMax ? `${cutText(shown, shownLengthMax)}…` : shown,
  );
  return parts.join(', ');
}

interface Row {
  readonly key: Key;
  readonly columns: readonly string[];
  readonly answers: readonly {
    readonly node: string;
    readonly rows: number;
    readonly text: string;
  }[];
}

/**
 * Finds the lowest next key of any node. Only servers can order keys, so it takes the key whose
 * range has the fewest rows.
 */
async function nextRow(
  views: ComparedViews,
  table: ComparedTable,
  after: Key | null,
): Promise<Row | null> {
  const candidates: Row[] = [];
  for (const { answer } of await views.askAll('nextKey', { table, after, rows: 1 })) {
    const { key, columns } = answer;
    if (key === null) continue;
    const hashes = await views.askAll('hash', { table, range: { after, upTo: key } });
    candidates.push({
      key,
      columns,
      answers: hashes.map((hash) => ({ node: hash.node, ...hash.answer })),
    });
  }
  const sizeOf = ({ answers }: Row): number => answers.reduce((sum, { rows }) => sum + rows, 0);
  return candidates.toSorted((left, right) => sizeOf(left) - sizeOf(right))[0] ?? null;
}
