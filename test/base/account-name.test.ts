import { expect, test } from 'vitest';
import { splitAccount } from '../../base/account-name.ts';

test.each([
  ['app@%', 'app', '%'],
  ['alice@example.com@10.0.0.%', 'alice@example.com', '10.0.0.%'],
  ['@localhost', '', 'localhost'],
  ['app@', 'app', ''],
  ['reader', 'reader', ''],
])('%j has the user %j and the host %j', (name, user, host) => {
  expect(splitAccount(name)).toEqual({ user, host });
});
