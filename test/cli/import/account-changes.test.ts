import { expect, test } from 'vitest';
import type { OldAccount } from '../../../cli/import/core/accounts.ts';
import { digestsOf, findUpdates } from '../../../cli/import/move/account-updates.ts';
import { asSwitched, findWithdrawals } from '../../../cli/import/move/account-withdrawals.ts';

const pair = { source: 'u@%', name: 'u@%' };
const grantable = new Set(['SELECT', 'INSERT']);

function account(
  { hash = '0xAA', plugin = 'caching_sha2_password', name = 'u@%', retainedHash = '' },
  ...grants: readonly string[]
): OldAccount {
  return {
    name,
    definition:
      `CREATE USER u IDENTIFIED WITH '${plugin}' AS ${hash} REQUIRE NONE ACCOUNT UNLOCK`.replace(
        ' u ',
        ' `u`@`%` ',
      ),
    grants: grants.map(
      (grant) => `${grant} ${grant.startsWith('GRANT') ? 'TO' : 'FROM'} \`u\`@\`%\``,
    ),
    ...(retainedHash !== '' && { retainedHash }),
  };
}

const native = { plugin: 'mysql_native_password' };

test.for<[string, OldAccount, OldAccount, boolean, string]>([
  ['is unchanged', account({}), account({}), false, 'keep kept'],
  ['has a new grant', account({}), account({}, 'GRANT SELECT ON `a`.*'), false, 'change kept'],
  ['has a new password', account({}), account({ hash: '0xBB' }), true, 'change set'],
  ['has lost its second one', account({ retainedHash: 'CC' }), account({}), true, 'change set'],
  [
    'has an unreadable one',
    account(native),
    account({ ...native, hash: '0xBB' }),
    false,
    'change lost',
  ],
  [
    'has got that by hand',
    account(native),
    account({ ...native, hash: '0xBB' }),
    true,
    'change kept',
  ],
])('the cutover updates an account that %s', ([, before, now, isNewerInCluster, expected]) => {
  const { updates } = findUpdates(digestsOf([before]), {
    source: [now],
    carried: [pair],
    cluster: { existing: new Set(['u@%']), grantable, plugins: new Set(['caching_sha2_password']) },
    hasNewerPassword: () => isNewerInCluster,
  });
  expect(updates.map(({ action, password }) => `${action} ${password}`)).toEqual([expected]);
});

test('an account that was dropped in the cluster does not come back with a change at the source', () => {
  const { updates } = findUpdates(digestsOf([account({})]), {
    source: [account({ hash: '0xBB' })],
    carried: [pair],
    cluster: { existing: new Set(), grantable, plugins: new Set(['caching_sha2_password']) },
    hasNewerPassword: () => false,
  });
  expect(updates).toEqual([]);
});

const all = 'GRANT SELECT, INSERT ON *.*';

test.each<[OldAccount, OldAccount, string[]]>([
  [account({}, all), account({}, all, 'GRANT DELETE ON `a`.*'), []],
  [account({}, 'GRANT SELECT ON `a`.`t`'), account({}, 'GRANT ALL PRIVILEGES ON `a`.*'), []],
  [account({}, all), account({}, all, 'REVOKE INSERT ON `a`.*'), ['REVOKE INSERT ON `a`.* FROM']],
  [account({}, all, 'GRANT FILE ON *.*'), account({}), ['REVOKE ALL, GRANT OPTION FROM']],
  [
    account({}, 'GRANT SELECT (`a`, `b, ON c`) ON `s`.`t`'),
    account({}, 'GRANT SELECT (`a`) ON `s`.`t`'),
    ['REVOKE SELECT (`b, ON c`) ON `s`.`t` FROM'],
  ],
  [
    account({}, 'GRANT SELECT, INSERT ON `a\\_b`.*'),
    account({}, 'GRANT SELECT ON `a_b`.*'),
    ['REVOKE INSERT ON `a\\_b`.* FROM'],
  ],
  [account({ retainedHash: 'CC' }), account({}), ['ALTER USER DISCARD OLD PASSWORD']],
  [account({}), account({ name: 'u@10.%' }), ['RENAME USER TO `u`@`10.%`']],
  [account({}), account({ name: 'u@10.%', hash: '0xBB' }), ['DROP USER']],
])(
  'the way back takes from the source what the cluster has lost (case %#)',
  (source, cluster, expected) => {
    const found = findWithdrawals([asSwitched(pair, source)], {
      source: [source],
      cluster: [cluster],
      targets: { grantable, patternSchemas: ['a_b'] },
      hasNewerPassword: () => false,
    });
    expect(found.map(({ shown }) => shown.replace(' `u`@`%`', ''))).toEqual(expected);
  },
);
