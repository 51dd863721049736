import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { allCases } from '../simulation/mysql/cases/all-cases.ts';
import type { ModelCase } from '../simulation/mysql/cases/mysql-under-test.ts';
import { RealDriver } from '../simulation/mysql/real-driver.ts';

// Runs the cases of the simulated mysqld on a real one. Both must give the same output; a
// difference means that the model is wrong.

const setUpsMax = 10;

let mysql: RealDriver;

beforeAll(async () => {
  mysql = await RealDriver.open();
});
afterAll(async () => {
  await mysql[Symbol.asyncDispose]();
});

async function linesOf(one: ModelCase): Promise<readonly string[]> {
  const lines: string[] = [];
  await mysql.prepare({ beginsEmpty: one.beginsEmpty ?? false });
  await one.run(mysql, (line) => lines.push(line));
  return lines;
}

test.each(allCases.map((one) => [one.name, one] as const))('%s', async (_, one) => {
  let lines = await linesOf(one);
  for (let setUps = 1; setUps < setUpsMax; setUps += 1) {
    if (!isDeepStrictEqual(lines, one.ifFlushedFirst)) break;
    lines = await linesOf(one);
  }
  expect(lines).toEqual(one.expected);
});
