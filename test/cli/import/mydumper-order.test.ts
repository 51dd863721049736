import { expect, test } from 'vitest';
import { filesInOrder } from '../../../cli/import/core/mydumper-order.ts';

const namesOf = (names: readonly string[]): readonly string[] =>
  filesInOrder(names.toSorted()).map(({ name }) => name);

test('a table comes before its rows, and what needs all tables comes behind them', () => {
  const inOrder = [
    'shop-schema-create.sql',
    'shop.orders-schema.sql',
    'shop.orders.00000.sql',
    'shop.orders.00001.sql',
    'shop.totals-schema.sql',
    'shop-schema-post.sql',
    'shop.totals-schema-view.sql',
    'shop.orders-schema-triggers.sql',
  ];
  expect(namesOf([...inOrder, 'metadata', 'shop.orders-metadata'])).toEqual(inOrder);
});

test('dots in names do not separate parts, and packed files are read as others', () => {
  const files = filesInOrder([
    'a-schema-create.sql.gz',
    'a.b-schema-create.sql.gz',
    'a.b.c.sql.gz',
    'a.b.c-schema.sql.gz',
    'a.b.c.1.sql.gz',
    'a.b.c.1-schema.sql.gz',
    'a.d.sql.zst',
  ]);
  expect(files.map(({ name, schema }) => `${schema}: ${name}`)).toEqual([
    'a: a-schema-create.sql.gz',
    'a.b: a.b-schema-create.sql.gz',
    'a: a.d.sql.zst',
    'a.b: a.b.c-schema.sql.gz',
    'a.b: a.b.c.sql.gz',
    'a.b: a.b.c.1-schema.sql.gz',
    'a.b: a.b.c.1.sql.gz',
  ]);
});
