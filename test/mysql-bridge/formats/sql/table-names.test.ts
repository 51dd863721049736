import { expect, test } from 'vitest';
import { parseWantedName, storedTable } from '../../../../mysql-bridge/formats/sql/table-names.ts';

test.for([
  ['shop', { schema: 'shop', name: null }],
  ['shop.orders', { schema: 'shop', name: 'orders' }],
  ['`my.shop`.`a``b`', { schema: 'my.shop', name: 'a`b' }],
  ['größe.maß', { schema: 'größe', name: 'maß' }],
  ['a.b.c', null],
  ['', null],
  ['`open', null],
] as const)('the name %s', ([text, name]) => {
  expect(parseWantedName(text)).toEqual(name);
});

test('a name is put in lower case only for a server that stores it so', () => {
  const typed = { schema: 'Shop', name: 'İΣẞ' };

  expect(storedTable(typed, false)).toEqual(typed);
  expect(storedTable(typed, true)).toEqual({ schema: 'shop', name: 'iσẞ' });
  expect(storedTable({ ...typed, name: null }, true)).toEqual({ schema: 'shop', name: null });
});
