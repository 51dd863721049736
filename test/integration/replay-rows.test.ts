import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { casesBySubject } from '../replay/cases.ts';
import { inEmptySchema, startFedPair } from './fed-pair.ts';

let pair: Awaited<ReturnType<typeof startFedPair>>;
beforeAll(async () => {
  pair = await startFedPair();
});
afterAll(() => pair.close());

const atOnce = { retried: [], stopped: [], compared: [], mismatch: null };
const rowSubjects = Object.entries(casesBySubject).filter(
  ([subject]) => subject !== 'DDL' && subject !== 'Accounts',
);

describe.each(rowSubjects)('%s', (_, cases) => {
  test.each(cases.map(({ name, statements }) => [name, statements] as const))(
    'a replica follows at the first try: %s',
    async (_name, statements) => {
      expect(await pair.run([...inEmptySchema, ...statements])).toEqual(atOnce);
    },
  );
});
