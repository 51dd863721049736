import { expect, test } from 'vitest';
import type { AccountNeeds } from '../../../mysql-bridge/server/accounts/open-accounts.ts';
import { lostAccounts } from '../../../node/status/account-watch.ts';

const options = { addresses: ['10.0.0.1'], takesCertificates: false };

function account(host: string, needs: Partial<AccountNeeds> = {}): AccountNeeds {
  const none = { needsCertificate: false, needsCipher: false };
  return { user: 'app', host, ...none, ...needs };
}

test('accounts that nobody can log in with are named, the first five of many', () => {
  expect(lostAccounts([account('%'), account('127.0.0.1'), account('10.%')], options)).toBeNull();
  expect(lostAccounts([account('%'), account('192.168.%')], options)).toBe(
    "nobody can log in with 'app'@'192.168.%', because of the host in the account",
  );
  const many = Array.from({ length: 7 }, (_, index) => account(`10.0.1.${index}`));
  expect(lostAccounts(many, options)).toContain("'app'@'10.0.1.4', 2 others, because");
});

test('the redundant spellings of a host that installers add are not reported', () => {
  const lost = (...hosts: string[]) =>
    lostAccounts(
      hosts.map((host) => account(host)),
      options,
    );
  expect(lost('127.0.0.1:7101', 'localhost.localdomain', '::1', 'localhost', '%')).toBeNull();
  expect(lost('web.example', 'localhost')).toContain('web.example');
});

test('accounts that require a certificate are reported if the proxy accepts none', () => {
  const certified = account('%', { needsCertificate: true });
  expect(lostAccounts([certified], options)).toContain('clientAuthorityFile');
  expect(lostAccounts([certified], { ...options, takesCertificates: true })).toBeNull();
  const ciphered = account('%', { needsCipher: true });
  expect(lostAccounts([ciphered, account('::1')], { ...options, takesCertificates: true })).toBe(
    "nobody can log in with 'app'@'::1', because of the host in the account, nor with 'app'@'%', because of REQUIRE CIPHER",
  );
});
