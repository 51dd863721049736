import { createRequire } from 'node:module';
import { expect, test } from 'vitest';
import {
  loginRefusals,
  missingPrivilegeErrors,
  temporaryRefusals,
} from '../../../../mysql-bridge/formats/protocol/error-classes.ts';
import { ErrorNumber } from '../../../../mysql-bridge/formats/protocol/error-numbers.ts';
import { misnamedErrors } from '../../../support/error-symbols.ts';

const driverSymbols: Readonly<Record<number, string>> = createRequire(import.meta.url)(
  '../../../../node_modules/mysql2/lib/constants/errors.js',
);
/** The driver lacks the numbers of the error log. An integration test asks a server for them. */
const firstOfErrorLog = 10_000;

test("each name has the number that the driver's table gives it", () => {
  const isKnown = (number: number): boolean => number < firstOfErrorLog;
  expect(misnamedErrors((number) => driverSymbols[number], isKnown)).toEqual([]);
  expect(misnamedErrors((number) => driverSymbols[number + 1], isKnown)).not.toEqual([]);
});

test('no number has two names', () => {
  const numbers = Object.values(ErrorNumber);
  expect(new Set(numbers).size).toBe(numbers.length);
});

test('no refusal is both temporary and lasting', () => {
  const lasting = [...loginRefusals, ...missingPrivilegeErrors];
  expect(temporaryRefusals.filter((number) => lasting.includes(number))).toEqual([]);
});
