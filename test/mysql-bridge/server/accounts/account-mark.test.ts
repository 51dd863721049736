import { expect, test } from 'vitest';
import {
  classifyAccount,
  keepPassword,
  writeAccountMark,
} from '../../../../mysql-bridge/server/accounts/account-mark.ts';
import { temporaryDirectory } from '../fixtures.ts';

test('an internal account with another password is accepted only if that is a known former password', async () => {
  await using directory = await temporaryDirectory();
  const { path } = directory;
  const classify = (password: string, formerPassword: string | null = null): Promise<string> =>
    classifyAccount(path, { directory: path, account: { user: 'u', password, formerPassword } });

  expect(await classify('first')).toBe('unknown');
  await writeAccountMark(path, 'first');
  expect(await classify('first')).toBe('same');
  expect([await classify('second'), await classify('second', 'wrong')]).toEqual([
    'another',
    'another',
  ]);
  expect(await classify('second', 'first')).toBe('former');

  // Secrets that are changed twice before the next start.
  await keepPassword(path, 'first');
  await keepPassword(path, 'second');
  expect(await classify('third')).toBe('former');
});
