import { objectAt } from '../../formats/sql/ddl-objects.ts';
import { keyChangeOf } from '../../formats/sql/key-change.ts';
import { nameOf } from '../../formats/sql/table-sql.ts';
import { textOf } from '../../server/control/server-facts.ts';
import { type Inquiry, objection, optional, type ReviewedStatement } from './reviewed-statement.ts';
import type { RowOrders } from './row-orders.ts';

// An ALTER TABLE that makes a column AUTO_INCREMENT numbers the rows. The log has neither their
// order nor the counter at which the numbers begin. The proxy sees to both where it can.

const columnsSql = `SELECT COLUMN_NAME AS name, COLUMN_KEY = 'PRI' AS is_key,
    EXTRA LIKE '%auto_increment%' AS is_counted
  FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?`;
const showGeneratedKeys = 'SET SESSION show_gipk_in_create_table_and_information_schema = ON';
const instead = 'send that ALTER TABLE by itself, outside a stored program';

/** Must be called before `orders` takes the statement. */
export function numberingInquiry(statement: ReviewedStatement, orders: RowOrders): Inquiry | null {
  const { list, sql, tokens } = statement;
  const change = keyChangeOf(list);
  if (change === null || !change.numbersRows) return null;
  const { schema, table: name } = objectAt(tokens, 2, sql.schema);
  const order = orders.of({ schema, name });
  if (order === 'empty') return null;
  const what = `an ALTER TABLE that numbers the rows of ${nameOf({ schema, name })}`;
  const isAmong = (column: string, positions: readonly (number | null)[]): boolean =>
    positions.some((at) => tokens[at ?? -1]?.name.toLowerCase() === column.toLowerCase());
  const inquiry: Inquiry = async (primary) => {
    await primary.ask(`/*!80030 ${showGeneratedKeys} */`);
    const columns = await primary.ask(columnsSql, [schema, name]);
    const having = (fact: string): string | undefined =>
      columns.filter((row) => textOf(row, fact) === '1').map((row) => textOf(row, 'name'))[0];
    const counted = having('is_counted');
    if (counted !== undefined && isAmong(counted, [change.numberedAt])) return null;
    if (having('is_key') === undefined && order === 'unknown') {
      const reason = 'the table has no key, so each node may store its rows in another order';
      return objection({ what, reason, instead });
    }
    // MySQL drops the counter with its column.
    if (counted !== undefined && !isAmong(counted, change.droppedAt) && !change.namesCounter) {
      const reason = "the numbers begin at the table's counter, which may differ on each node";
      return objection({ what, reason, instead: 'add AUTO_INCREMENT = n to the statement' });
    }
    // For a column that exists, MySQL copies the table with one thread.
    if (change.numberedAt !== null) return null;
    if (Number(await primary.setting('innodb_parallel_read_threads')) <= 1) return null;
    const reason = 'with several read threads, the order of the rows is left to chance';
    return objection({ what, reason, instead: 'set innodb_parallel_read_threads = 1 first' });
  };
  return orders.isPreparedFor({ schema, name }, statement.connectionId)
    ? optional(inquiry)
    : inquiry;
}
