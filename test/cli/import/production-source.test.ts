import { expect, test } from 'vitest';
import { changeGrants } from '../../../cli/import/core/grants.ts';
import { nodeSettings, settingDifferences } from '../../../cli/import/core/setting-differences.ts';
import {
  type AccountState,
  type AccountsAtCutover,
  loginObstacles,
  renamedAccounts,
} from '../../../cli/import/login-obstacles.ts';
import { sourceZone } from '../../../node/changes/move/source-statement.ts';

const targets = {
  grantable: new Set(['SELECT']),
  patternSchemas: ['a_b', 'axb'],
  objects: new Set(['table mysql.user']),
};

test.each([
  [['SELECT ON `a_b`.*'], ['SELECT ON `a_b`.*', 'SELECT ON `axb`.*'], true],
  [['SELECT ON `a\\_b`.*'], ['SELECT ON `a_b`.*'], false],
  [
    ['ALL PRIVILEGES ON `a%`.*', 'SELECT ON `axb`.*'],
    ['ALL PRIVILEGES ON `a_b`.*', 'SELECT ON `axb`.*'],
    true,
  ],
  [
    ['SELECT (`Host`, `User`), UPDATE ON `mysql`.`user`'],
    ['SELECT (`Host`, `User`) ON `mysql`.`user`'],
    true,
  ],
  [['SELECT ON `mysql`.`proc`'], [], true],
  [['SELECT ON `axb`.`dropped`'], [], true],
  [['SELECT, CREATE ON `axb`.`later`'], ['SELECT, CREATE ON `axb`.`later`'], false],
])('the grants %j become %j', (given, expected, isNamed) => {
  const whole = (part: string) => `GRANT ${part} TO u`;
  const changed = changeGrants(given.map(whole), targets);

  expect(changed.flatMap(({ statements }) => statements)).toEqual(expected.map(whole));
  expect(changed.some(({ note }) => note !== undefined)).toBe(isNamed);
});

function account(host: string, more: Partial<AccountState> = {}): AccountState {
  const state = { isLocked: false, isExpired: false, isSocketOnly: false, needs: null };
  return {
    name: `u@${host}`,
    user: 'u',
    host,
    passwordHash: 'AB',
    passwordChangedSeconds: 5,
    ...state,
    ...more,
  };
}

const rules = { addresses: ['10.0.0.1'], requiresTls: false, takesCertificates: false };

test.each<[string, Partial<AccountsAtCutover>]>([
  ['^$', {}],
  ['^$', { cluster: [account('10.%', { isLocked: true })], toUnlock: ['u@10.%'] }],
  ['^$', { cluster: [account('10.0.1.7')], rules: { ...rules, addresses: 'any' } }],
  ['clientAddresses', { cluster: [account('10.0.1.%'), account('%')] }],
  ['no account', { cluster: [account('web.example.com')] }],
  ['is locked', { cluster: [account('%', { isLocked: true })] }],
  ['clientAuthorityFile', { cluster: [account('%', { needs: 'certificate' })] }],
  [
    'lacks its password',
    { source: [account('%', { passwordHash: 'CD', passwordChangedSeconds: 6 })] },
  ],
  ['two passwords', { source: [account('%', { hasSecondPassword: true })] }],
  ['TLS', { rules: { ...rules, requiresTls: true } }],
])('the obstacle to a login matches %s (case %#)', (pattern, facts) => {
  const usual = { source: [], cluster: [account('%')], toUnlock: [], rules, isSameHost: false };
  const [found] = loginObstacles([{ user: 'u', address: '10.0.1.7', lacksTls: true }], {
    ...usual,
    ...facts,
  });

  expect(found?.why ?? '').toMatch(new RegExp(pattern));
});

test.each([
  [[], 'missing'],
  [['v', 'u@10.%'], 'missing'],
  [['u'], 'note'],
  [["u@'127.0.0.1'"], 'note'],
])(
  "a client on the source's own host is explained, and with the excuses %j it is a %s finding",
  (excused, kind) => {
    const cluster = [account('127.0.0.1')];
    const facts = { source: cluster, cluster, toUnlock: [], rules, isSameHost: false, excused };

    expect(loginObstacles([{ user: 'u', address: null, lacksTls: true }], facts)).toMatchObject([
      { kind, why: expect.stringContaining("u@127.0.0.1 admits only clients on a node's host") },
    ]);
  },
);

test('a renamed account is found by its password, and is not guessed among several', () => {
  const other = (host: string) => account(host, { passwordHash: host });
  const successors = (...cluster: AccountState[]) => [
    ...renamedAccounts(['u@old'], { source: [account('old')], cluster }).values(),
  ];

  expect(successors(other('a'), account('b'))).toEqual(['u@b']);
  expect(successors(other('a'))).toEqual(['u@a']);
  expect(successors(other('a'), other('b'))).toEqual([]);
  expect(successors(account('old'), account('b'))).toEqual([]);
});

test('a variable that no list has is compared, and a higher limit in the cluster is harmless', () => {
  const settings = (values: Record<string, string>) => new Map(Object.entries(values));
  const differences = settingDifferences({
    source: settings({
      of_tomorrow: '1',
      max_allowed_packet: '64',
      max_connections: '4000',
      datadir: '/a',
    }),
    cluster: settings({
      of_tomorrow: '2',
      max_allowed_packet: '1024',
      max_connections: '1000',
      datadir: '/b',
    }),
    chosen: new Set(),
  });

  expect(nodeSettings(differences)).toEqual({
    mysql: { options: { of_tomorrow: 1 } },
    proxy: { sessionsMax: 4000 },
  });
});

test.each([
  ['SYSTEM', '+00:00'],
  ['-03:00', '-03:00'],
  ['europe/berlin', 'SYSTEM'],
  ['Asia/Tokyo', 'Asia/Tokyo'],
  ['America/New_York', '-04:00'],
  ['UTC', '+00:00'],
])('in July, the way back sends the zone %s as %s', (logged, sent) => {
  const dialect = { systemZones: ['Europe/Berlin'], namedZones: ['Asia/Tokyo'] };
  expect(sourceZone(logged, Date.UTC(2026, 6) / 1000, dialect)).toBe(sent);
});
