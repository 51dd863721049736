import type { Clock } from '../../../base/clock.ts';
import { type TableName, textSql } from '../../formats/sql/table-sql.ts';
import { textOf } from '../../server/control/server-facts.ts';
import { CompareError } from '../repair/compare-error.ts';
import type { SqlAsk } from './table-shape.ts';

const pollMs = 100;
const pollsMax = 10;

/** Waits for the transactions that are writing to the table now. Rejects if one stays open. */
export async function awaitWriters(ask: SqlAsk, table: TableName, clock: Clock): Promise<void> {
  const sql = `SELECT CONCAT_WS(' ', OWNER_THREAD_ID, OWNER_EVENT_ID, OBJECT_INSTANCE_BEGIN) AS id
    FROM performance_schema.metadata_locks WHERE LOCK_TYPE LIKE 'SHARED_WRITE%'
      AND OBJECT_SCHEMA = ${textSql(table.schema)} AND OBJECT_NAME = ${textSql(table.name)}`;
  const writers = async (): Promise<Set<string>> =>
    new Set((await ask(sql)).map((row) => textOf(row, 'id')));
  let open = await writers();
  for (let polls = 0; open.size > 0; polls += 1) {
    if (polls === pollsMax) throw new CompareError('moment', 'a long transaction is changing it');
    await clock.delay(pollMs);
    open = open.intersection(await writers());
  }
}
