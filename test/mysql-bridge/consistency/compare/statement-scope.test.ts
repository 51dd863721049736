import { expect, test } from 'vitest';
import { mentionTest } from '../../../../mysql-bridge/consistency/compare/core/mentions.ts';
import {
  joinScopes,
  type StatementScope,
  scopeOf,
} from '../../../../mysql-bridge/consistency/compare/core/statement-scope.ts';

const tables = ['shop.orders', 'shop.items', 'shop.a`b c', 'shop.größe', 'other.orders'];

function scope(...texts: readonly string[]): StatementScope {
  return joinScopes(
    texts.map((text) => scopeOf({ schema: 'shop', text, hasUndecoded: false, isCut: false })),
  );
}

test.for([
  ['CREATE TABLE orders (id INT)', ['shop.orders'], []],
  ['CREATE TABLE orders (g INT GENERATED ALWAYS AS (1))', ['shop.orders'], []],
  ['CREATE TABLE `orders` (`id` int) START TRANSACTION', ['shop.orders'], []],
  [
    'CREATE TABLE IF NOT EXISTS `orders` (`items` int GENERATED ALWAYS AS (1)) START TRANSACTION',
    ['shop.orders', 'shop.items'],
    ['shop.orders'],
  ],
  ['DROP TABLE `orders`,`größe`', ['shop.orders', 'shop.größe'], []],
  ['ALTER TABLE orders ADD items INT', ['shop.orders', 'shop.items'], ['shop.orders']],
  ['alter table "ITEMS" force', ['shop.items'], ['shop.items']],
  ['ALTER TABLE `a``b c` FORCE', ['shop.a`b c'], ['shop.a`b c']],
  ['/* app */ ALTER TABLE/*!50100items*/FORCE', ['shop.items'], ['shop.items']],
  ['ALTER TABLE shop /* x */ . items FORCE', ['shop.items'], ['shop.items']],
  ['OPTIMIZE TABLE größe', ['shop.größe'], ['shop.größe']],
  ['RENAME TABLE orders TO items', ['shop.orders', 'shop.items'], []],
] as const)('%s: which definitions and rows are compared', ([text, definitions, rows]) => {
  expect(tables.filter(mentionTest(scope(text).definitions))).toEqual(definitions);
  expect(tables.filter(mentionTest(scope(text).rows))).toEqual(rows);
});

test('the rows of an altered table are compared under its new name', () => {
  const { rows } = scope('ALTER TABLE draft FORCE', 'RENAME TABLE draft TO items');
  expect(tables.filter(mentionTest(rows))).toEqual(['shop.items']);
});

test('a statement in another character set may name any table outside ASCII', () => {
  const text = 'ALTER TABLE gr  e FORCE';
  const { rows } = scopeOf({ schema: 'shop', text, hasUndecoded: true, isCut: false });
  expect(tables.filter(mentionTest(rows))).toEqual(['shop.größe']);
});

test('accounts are compared after account statements only', () => {
  const hasAccounts = (text: string): boolean => scope(text).definitions.hasAccounts;
  expect(['GRANT r TO u', 'DROP ROLE r', 'DROP TABLE t'].map(hasAccounts)).toEqual([
    true,
    true,
    false,
  ]);
});

test('too many words for one request mean that everything is compared', () => {
  const texts = Array.from({ length: 5000 }, (_, number) => `DROP TABLE t${number}`);
  expect(tables.filter(mentionTest(scope(...texts).definitions))).toEqual(tables);
});
