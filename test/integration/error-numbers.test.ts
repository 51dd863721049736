import { expect, test } from 'vitest';
import { ErrorNumber } from '../../mysql-bridge/formats/protocol/error-numbers.ts';
import { misnamedErrors } from '../support/error-symbols.ts';
import { runAt } from '../support/followed-source.ts';
import { StockMySql } from '../support/stock-mysql.ts';

test('each name has the number that the server gives it', async () => {
  await using server = await StockMySql.start();
  const rows = await runAt(
    server,
    'SELECT error_number AS number, error_name AS symbol FROM performance_schema.events_errors_summary_global_by_error',
  );
  const symbols = new Map<number, string>(rows.map((row) => [row['number'], row['symbol']]));
  // The server lists neither the errors of its system library nor those of earlier versions.
  const unlisted: readonly number[] = [
    ErrorNumber.systemOutOfMemory,
    ErrorNumber.diskFull,
    ErrorNumber.relayLogReadFailure,
    ErrorNumber.relayLogWriteFailure,
  ];
  const isListed = (number: number): boolean => !unlisted.includes(number);
  expect(misnamedErrors((number) => symbols.get(number), isListed)).toEqual([]);
});
