import { expect, test } from 'vitest';
import { runCheck } from '../../../../mysql-bridge/consistency/compare/check-run.ts';
import {
  joinScopes,
  type StatementScope,
  scopeOf,
  wholeScope,
} from '../../../../mysql-bridge/consistency/compare/core/statement-scope.ts';
import { recheckScope } from '../../../../mysql-bridge/consistency/verify/recheck-schedule.ts';
import { coverTest } from '../../../../mysql-bridge/consistency/verify/statement-causes.ts';
import { type FakeNode, InstantClock, threeNodes } from './fake-nodes.ts';

const userCount = 1000;

function nodesWithAccounts(): ReturnType<typeof threeNodes> {
  const nodes = threeNodes(0);
  for (const node of nodes) {
    node.tables.clear();
    for (let at = 0; at < userCount; at += 1) node.accounts.set(`u${at}@%`, 'grants');
  }
  return nodes;
}

function scopeAfter(...texts: readonly string[]): StatementScope {
  return joinScopes(
    texts.map((text) => scopeOf({ schema: '', text, hasUndecoded: false, isCut: false })),
  );
}

async function differences(nodes: readonly FakeNode[], scope: StatementScope): Promise<unknown> {
  const report = await runCheck({
    nodes,
    scope,
    clock: new InstantClock(),
    wanted: [],
    isBackground: true,
    signal: new AbortController().signal,
    onProgress: () => undefined,
  });
  expect(report.notCompared).toEqual([]);
  return report.differences.map(({ name, odd }) => `${name} on ${odd}`);
}

test('after a statement only its accounts are read, and a full comparison finds the others', async () => {
  const nodes = nodesWithAccounts();
  nodes[1].accounts.set('u7@%', 'other grants').set('u900@%', 'other grants');
  nodes[2].accounts.set('u8@host', 'grants');

  const found = await differences(nodes, scopeAfter('GRANT u7 TO u6', "DROP USER 'u8'@HOST"));

  expect(found).toEqual(['u7@% on n2', 'u8@host on n3']);
  expect(nodes[0].accountsRead).toEqual([3, 2]);
  expect(await differences(nodes, wholeScope)).toContain('u900@% on n2');
});

test('a full comparison reads each account once, in small requests', async () => {
  const nodes = nodesWithAccounts();
  expect(await differences(nodes, wholeScope)).toEqual([]);
  expect(nodes[0].accountsRead).toEqual([250, 250, 250, 250]);
});

test('a comparison settles the dispute about an account only if it has read that account', () => {
  const recheck = { disputes: [], retried: null, doubts: new Map(), situation: '' };
  const covers = coverTest(recheckScope({ ...recheck, differing: ['anna@%', 'shop.bob'] }));
  expect(['anna@%', 'Anna@%', '@%', 'bob@%', 'shop.bob'].filter(covers)).toEqual([
    'anna@%',
    'shop.bob',
  ]);
});

test.for([
  'FLUSH PRIVILEGES',
  'GRANT r TO CURRENT_USER()',
  'ALTER USER USER /* own */ () DISCARD OLD PASSWORD',
  "SET PASSWORD = 'p'",
  `DROP USER ${Array.from({ length: 5000 }, (_, at) => `u${at}`)}`,
])('all accounts are compared after statement %#, whatever comes with it', (text) => {
  const { definitions } = scopeAfter('CREATE USER u7', text, 'DROP TABLE t');
  expect(definitions).toMatchObject({ hasAccounts: true, accounts: undefined });
});

test.for([
  ['CREATE TABLE visit (id INT PRIMARY KEY, user INT, password TEXT, KEY (user))', false],
  ['ALTER TABLE mysql.user COMMENT "accounts"', true],
] as const)('after %s, accounts are compared: %s', ([text, hasAccounts]) => {
  expect(scopeAfter(text).definitions).toMatchObject({ hasAccounts });
});

test('a user whose name has the word "flush" does not have all accounts compared', () => {
  const { accounts } = scopeAfter("CREATE USER 'v-flush-1'", "DROP USER 'v-flush-2'").definitions;
  expect(accounts?.users).toEqual(expect.arrayContaining(['v-flush-1', 'v-flush-2']));
});
