import { recomputedRowQuery, sortSettings } from '../../proxy/core/guard/sort-steps.ts';
import type { Table } from './catalog.ts';
import type { Sessions } from './sessions.ts';
import { quoteName, type Statement } from './statement.ts';

/**
 * The rows of a table without a key are numbered in the order of their values, unless a sort would
 * change one. This makes the plain server do the same.
 */
export async function sortBeforeNumbering(
  { sql: sent, runs: sql = sent, session = 0 }: Statement,
  { name: table, columns }: Table,
  sessions: Sessions,
): Promise<void> {
  const numbers = quoteName(table);
  const numbered = columns.find(({ name }) =>
    new RegExp(`MODIFY ${quoteName(name)} [^,]*AUTO_INCREMENT`).test(sql),
  );
  if (numbered?.isAutoIncrement) return;
  const order = columns
    .filter(({ type, isGenerated }) => !isGenerated && !/^(?:json|vector|geom|point)/.test(type))
    .map(({ name }) => quoteName(name));
  if (numbered !== undefined) order.unshift(`${quoteName(numbered.name)} DESC`);
  if (order.length === 0) return;
  const rowsOf = async (text: string): Promise<string> =>
    (await sessions.send({ sql: text, session })).aspects['rows'] ?? '';
  const shown = Object.values(JSON.parse((await rowsOf(`SHOW CREATE TABLE ${numbers}`)) || '[]'));
  const query = recomputedRowQuery(numbers, String(shown[1]));
  if (query !== null && (await rowsOf(query)) !== '') return;
  await rowsOf(`SET @unsorted_mode = @@sql_mode, sql_mode = ${sortSettings['sql_mode']}`);
  await rowsOf(`ALTER TABLE ${numbers} ORDER BY ${order.join(', ')}`);
  await rowsOf('SET sql_mode = @unsorted_mode');
}
