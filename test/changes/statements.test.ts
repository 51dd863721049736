import { expect, test } from 'vitest';
import { type SchemaChange, schemaChangeOf } from '../../changes/decode/statements.ts';
import { TableChoice } from '../../changes/table-choice.ts';

function changeOf(sql: string, tables: TableChoice): SchemaChange | null {
  const query = {
    statement: Buffer.from(sql),
    schema: Buffer.from('shop'),
    statusVariables: new Uint8Array(),
  };
  return schemaChangeOf(query, tables);
}

test('under lower_case_table_names, DDL names its table as row events do', () => {
  const chosen = new TableChoice(['SHOP.Ärger'], true);
  expect(chosen.has('shop', 'ärger')).toBe(true);
  expect(changeOf('TRUNCATE Shop.`ÄRGER`', chosen)).toMatchObject({
    isTruncate: true,
    target: { schema: 'shop', table: 'ärger' },
  });
  expect(changeOf('TRUNCATE MySQL.time_zone', new TableChoice([], true))).toBeNull();
});

test('otherwise, names that differ in case are different tables', () => {
  expect(changeOf('TRUNCATE Orders', new TableChoice(['shop.orders']))).toBeNull();
});

test('DDL in the versioned comments of a dump is recognised', () => {
  const change = changeOf('/*!40000 ALTER TABLE `orders` DISABLE KEYS */', new TableChoice([]));
  expect(change?.target).toEqual({ schema: 'shop', table: 'orders' });
});
