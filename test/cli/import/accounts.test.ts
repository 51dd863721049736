import { expect, test } from 'vitest';
import { grantablePrivileges, planAccounts } from '../../../cli/import/core/accounts.ts';
import { findingLines } from '../../../cli/import/core/findings.ts';
import { hostFindings } from '../../../cli/import/login-obstacles.ts';

const cluster = {
  existing: new Set(['app@%']),
  grantable: grantablePrivileges([
    'GRANT SELECT, INSERT, CREATE USER ON *.* TO `administrator`@`%` WITH GRANT OPTION',
    'GRANT ROLE_ADMIN ON *.* TO `administrator`@`%` WITH GRANT OPTION',
    'GRANT SELECT ON `mysql`.* TO `administrator`@`%`',
  ]),
  plugins: new Set(['caching_sha2_password']),
};

test('accounts come with password, roles, and what an administrator may grant', () => {
  const definition =
    "CREATE USER `u`@`10.%` IDENTIFIED WITH 'caching_sha2_password' AS 0x2441 DEFAULT ROLE `r`@`%` REQUIRE SSL";
  const grants = [
    'GRANT SELECT, SUPER, FILE ON *.* TO `u`@`10.%` WITH GRANT OPTION',
    'GRANT BINLOG_ADMIN ON *.* TO `u`@`10.%`',
    'GRANT ALL PRIVILEGES ON `shop`.* TO `u`@`10.%`',
    'GRANT `r`@`%` TO `u`@`10.%`',
  ];
  const role = {
    name: 'r@%',
    definition: "CREATE USER `r`@`%` IDENTIFIED WITH 'caching_sha2_password' ACCOUNT LOCK",
    grants: [],
  };
  const { steps } = planAccounts([{ name: 'u@10.%', definition, grants }, role], cluster);
  expect(steps.map(({ sql }) => sql)).toEqual([
    "CREATE USER IF NOT EXISTS `u`@`10.%` IDENTIFIED WITH 'caching_sha2_password' AS 0x2441 REQUIRE SSL",
    "CREATE USER IF NOT EXISTS `r`@`%` IDENTIFIED WITH 'caching_sha2_password' ACCOUNT LOCK",
    'GRANT SELECT ON *.* TO `u`@`10.%` WITH GRANT OPTION',
    'GRANT ALL PRIVILEGES ON `shop`.* TO `u`@`10.%`',
    'GRANT `r`@`%` TO `u`@`10.%`',
    'ALTER USER `u`@`10.%` DEFAULT ROLE `r`@`%`',
  ]);
});

test('accounts of the servers themselves stay behind, and those of the cluster as they are', () => {
  const account = (name: string): Parameters<typeof planAccounts>[0][number] => ({
    name,
    definition: `CREATE USER \`${name}\``,
    grants: ['GRANT ALL PRIVILEGES ON *.* TO x'],
  });
  const names = [
    'root@localhost',
    'mysql.sys@localhost',
    'mariadb.sys@localhost',
    'binraft@%',
    'app@%',
  ];
  const { steps, findings } = planAccounts(names.map(account), cluster);
  expect(steps).toEqual([]);
  expect(findingLines(findings, 'note')).toEqual([
    'app@%: the account already exists in the cluster and is not changed',
  ]);
});

test('a password that MySQL cannot read makes a locked account, and roles of MariaDB are roles', () => {
  const hash = "'*285E70925B3F91CB0FB62FFF30FD410B61DEF915'";
  const { steps, findings } = planAccounts(
    [
      {
        name: 'ann@%',
        definition: `CREATE USER \`ann\`@\`%\` IDENTIFIED BY PASSWORD ${hash}`,
        grants: [
          `GRANT USAGE ON *.* TO \`ann\`@\`%\` IDENTIFIED BY PASSWORD ${hash}`,
          'GRANT `keeper` TO `ann`@`%`',
        ],
      },
      { name: 'keeper@', definition: '', grants: ['GRANT SELECT ON `shop`.* TO `keeper`'] },
    ],
    cluster,
  );
  expect(steps.map(({ sql }) => sql)).toEqual([
    'CREATE USER IF NOT EXISTS `ann`@`%` IDENTIFIED WITH caching_sha2_password BY RANDOM PASSWORD  ACCOUNT LOCK',
    'CREATE ROLE IF NOT EXISTS `keeper`@`%`',
    'GRANT `keeper` TO `ann`@`%`',
    'GRANT SELECT ON `shop`.* TO `keeper`',
  ]);
  expect(findingLines(findings, 'note')).toEqual([expect.stringMatching(/^ann@%: locked, /)]);
});

test('accounts whose host lets nobody in are named before they come', () => {
  const names = ['a@localhost', 'b@10.%', 'c@192.168.1.7', 'd@%', 'role@', 'e@mail@127.0.0.1'];
  const found = hostFindings(names, ['10.0.0.1']);
  expect(found.map(({ what }) => what)).toEqual(['c@192.168.1.7']);
});

test('the cutover unlocks an account whose password cannot be read, which is expired until it has one', () => {
  const definition =
    "CREATE USER 'u'@'%' IDENTIFIED WITH 'mysql_native_password' AS '*AB' REQUIRE NONE ACCOUNT UNLOCK";
  const source = [{ name: 'u@%', definition, grants: [] }];
  const { steps, findings } = planAccounts(source, { ...cluster, isFollowing: true });
  expect(steps[0]?.sql).toMatch(/PASSWORD EXPIRE ACCOUNT LOCK$/);
  expect(findings[0]?.why).not.toContain('ACCOUNT UNLOCK');
});
