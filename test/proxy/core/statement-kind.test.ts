import { expect, test } from 'vitest';
import { latin1 } from '../../../base/bytes.ts';
import { kindOf } from '../../../proxy/core/statement-kind.ts';

test.each([
  ['ROLLBACK', 'rollback'],
  ['/* a */ ROLLBACK WORK /* TO x */ AND NO CHAIN;', 'rollback'],
  ['ROLLBACK TO x', 'savepoint'],
  ['ROLLBACK /*c*/ TO x', 'savepoint'],
  ['ROLLBACK -- c\n WORK # c\n TO`x`', 'savepoint'],
  ['ROLLBACK /*!99999 TO x */', 'other'],
  ['ROLLBACK\xa0TO x', 'other'],
  [`ROLLBACK${' '.repeat(300)}TO x`, 'other'],
])('%j has the kind %s', (sql, kind) => {
  expect(kindOf(latin1(sql), true)).toBe(kind);
});
