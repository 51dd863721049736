import { expect, test } from 'vitest';
import { comparableText } from '../../../../mysql-bridge/consistency/compare/core/definition-text.ts';
import { classifyByMajority } from '../../../../mysql-bridge/consistency/compare/core/divergence.ts';
import { isWanted } from '../../../../mysql-bridge/consistency/compare/core/wanted-names.ts';
import {
  type Column,
  hashSql,
  nextKeySql,
  planTable,
  type TableShape,
  type UniqueIndex,
} from '../../../../mysql-bridge/formats/sql/table-sql.ts';

function column(name: string, type: string, change: Partial<Column> = {}): Column {
  return { name, type, charset: null, collation: null, isNullable: false, ...change };
}

function index(name: string, ...columns: readonly string[]): UniqueIndex {
  const parts = columns.map((part) => ({ column: part, isWhole: true, isDescending: false }));
  return { name, parts };
}

const id = column('id', 'int');
const note = column('note', 'varchar', { charset: 'utf8mb4', collation: 'utf8mb4_bin' });
const whole = { after: null, upTo: null };

function table(change: Partial<TableShape> = {}): TableShape {
  return {
    schema: 'shop',
    name: 'orders',
    columns: [id, note],
    uniqueIndexes: [index('PRIMARY', 'id')],
    ...change,
  };
}

test.for([
  ['all answers are the same', 'aaa', { kind: 'equal' }],
  ['one follower is odd', 'aba', { kind: 'followers-odd', odd: ['n2'] }],
  ['the primary is odd', 'baa', { kind: 'primary-odd', odd: ['n1'] }],
  ['no two agree', 'abc', { kind: 'undecided', odd: ['n1', 'n2', 'n3'] }],
  ['one gave no answer, and the others differ', 'ab', { kind: 'undecided', odd: ['n1', 'n2'] }],
] as const)('%s: %s', ([, texts, verdict]) => {
  const answers = [...texts].map((text, position) => ({ node: `n${position + 1}`, text }));
  expect(classifyByMajority(answers, { primary: 'n1', memberCount: 3 })).toEqual(verdict);
});

test('two of five nodes that differ from the primary are outvoted, but three are not', () => {
  const of = (texts: string): unknown =>
    classifyByMajority(
      [...texts].map((text, position) => ({ node: `n${position + 1}`, text })),
      { primary: 'n1', memberCount: 5 },
    );
  expect(of('aabba')).toEqual({ kind: 'followers-odd', odd: ['n3', 'n4'] });
  expect(of('abbba')).toEqual({ kind: 'primary-odd', odd: ['n1', 'n5'] });
});

test('a row is hashed with its bytes, its NULLs and the lengths of its strings', () => {
  const plan = planTable(table({ columns: [id, { ...note, isNullable: true }] }));
  expect(plan.rowSql).toBe(
    "CONCAT_WS(',', `id`, CAST(`note` AS BINARY), ISNULL(`id`), ISNULL(`note`), LENGTH(CAST(`note` AS BINARY)))",
  );
});

test('format 1 hashes a row as the stored fingerprints of imports expect', () => {
  const columns = [column('d', 'double'), column('e', 'enum'), column('j', 'json')];
  expect(planTable(table({ columns }), 1).rowSql).toBe(
    "CONCAT_WS(',', `d` * 1e0, CAST(`e` AS BINARY), SHA2(`j`, 256), ISNULL(`d`), ISNULL(`e`), ISNULL(`j`), LENGTH(CAST(`e` AS BINARY)))",
  );
});

test('a table without a key is read whole', () => {
  const keyless = planTable(table({ uniqueIndexes: [] }));
  expect(hashSql(keyless, whole)).toMatch(/FROM `shop`.`orders`$/);
  expect(keyless.index).toBeNull();
});

test('ranges follow a unique key as far as its columns have an order that can be written down', () => {
  const columns = [id, column('kind', 'enum'), note, column('free', 'int', { isNullable: true })];
  const planned = (...parts: readonly string[]): unknown => {
    const plan = planTable(table({ columns, uniqueIndexes: [index('one', ...parts)] }));
    return { index: plan.index, keys: plan.keyColumns.map((key) => key.column.name) };
  };
  expect(planned('id', 'kind', 'note')).toEqual({ index: 'one', keys: ['id'] });
  expect(planned('ID', 'note')).toEqual({ index: 'one', keys: ['id', 'note'] });
  expect(planned('kind')).toEqual({ index: null, keys: [] });
  expect(planned('free')).toEqual({ index: null, keys: [] });
});

test('the condition for a range of two columns can use an index', () => {
  const plan = planTable(table({ uniqueIndexes: [index('PRIMARY', 'id', 'note')] }));
  const key = [
    { raw: '7', shown: '7' },
    { raw: '61', shown: 'a' },
  ];
  const literal = "_utf8mb4 X'61' COLLATE utf8mb4_bin";
  expect(hashSql(plan, { after: key, upTo: null })).toMatch(
    `FORCE INDEX (\`PRIMARY\`) WHERE (\`id\` > 7 OR (\`id\` = 7 AND \`note\` > ${literal}))`,
  );
  expect(hashSql(plan, { after: null, upTo: key })).toMatch(
    `WHERE (\`id\` < 7 OR (\`id\` = 7 AND \`note\` <= ${literal}))`,
  );
});

test('names are quoted, and a malformed key is refused', () => {
  const plan = planTable(table({ schema: 'my`shop', name: 'größe.x' }));
  expect(nextKeySql(plan, null, 10)).toContain('FROM `my``shop`.`größe.x`');
  const key = [{ raw: '1 OR 1=1', shown: '' }];
  expect(() => hashSql(plan, { after: key, upTo: null })).toThrow('no key of column id');
});

test('an unknown column type is refused by name', () => {
  const columns = [id, column('odd', 'hologram')];
  expect(() => planTable(table({ columns }))).toThrow('column odd is of type hologram');
});

test('definitions are compared without the parts that legitimately differ between servers', () => {
  const options = (rest: string): string =>
    `CREATE TABLE \`t\` (\n  \`a\` int\n) ENGINE=InnoDB${rest}`;
  expect(comparableText('table', options(' AUTO_INCREMENT=7 COMMENT=x'))).toBe(
    options(' COMMENT=x'),
  );
  const event = (status: string): string =>
    comparableText('event', `CREATE EVENT e ON COMPLETION NOT PRESERVE ${status} DO SELECT 1`);
  expect(event('DISABLE ON SLAVE')).toBe(event('ENABLE'));
  expect(event('DISABLE ON REPLICA')).toBe(event('DISABLE'));
});

test('the order of grants does not count, but which privilege is on which object does', () => {
  const grants = (...lines: readonly string[]): string =>
    comparableText('account', lines.map((line) => `GRANT ${line} TO u`).join('\n'));
  expect(grants('A, B (`x`, `y`) ON s', 'C ON t')).toBe(grants('C ON t', 'B (`y`, `x`), A ON s'));
  expect(grants('A, B ON s', 'C, D ON t')).not.toBe(grants('C, B ON s', 'A, D ON t'));
});

test('an empty list of names matches every object, and a schema matches all of its objects', () => {
  const orders = { schema: 'shop', name: 'orders' };
  expect(isWanted([], orders)).toBe(true);
  expect(isWanted([{ schema: 'shop', name: null }], orders)).toBe(true);
  expect(isWanted([{ schema: 'shop', name: 'items' }], orders)).toBe(false);
});
