import { constants, createContext, runInContext } from 'node:vm';
import { expect, test } from 'vitest';
import { pageScript } from '../../../../cli/check-history/report/page-script.ts';

test('the script of the page begins to run where a window has globals that cannot be declared again', () => {
  const page = createContext(constants.DONT_CONTEXTIFY);
  for (const name of ['top', 'window', 'document', 'location']) {
    runInContext(
      `Object.defineProperty(globalThis, '${name}', { get() { throw new Error('asked for ${name}'); } })`,
      page,
    );
  }
  expect(() => runInContext('const top = 0', page)).toThrow('already been declared');
  // The script reaches its first use of `document`, so all its declarations were accepted.
  expect(() => runInContext(pageScript, page)).toThrow('asked for document');
});
