import { expect, test } from 'vitest';
import { ForeignWrites } from '../../../cli/import/watch/foreign-writes.ts';
import type { LoggedChange } from '../../../cli/import/watch/logged-writes.ts';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';

const uuid = '11111111-1111-1111-1111-111111111111';
const shop = { schema: 'shop', kind: 'schema', name: '' };
const table = (name: string) => ({ schema: 'shop', kind: 'table', name });
const upTo = (last: number) => GtidSet.parse(`${uuid}:1-${last}`);

/** The schema is watched after transaction 1. These are the transactions from 1 on. */
function after(...log: readonly (readonly ['import' | 'other', ...LoggedChange[]])[]) {
  const foreign = new ForeignWrites([]);
  foreign.watch('shop', upTo(1));
  for (const [at, [who, ...changes]] of log.entries())
    foreign.take({
      gtid: { serverUuid: uuid, tag: '', number: BigInt(at + 1) },
      isImport: who === 'import',
      changes,
    });
  return foreign;
}

test('only what another session writes to a watched schema since the beginning counts', () => {
  const foreign = after(
    ['other', table('early')],
    ['import', table('copied')],
    ['other', table('used'), { ...table('elsewhere'), schema: 'crm' }, shop],
  );
  expect(foreign.writtenIn(shop)).toEqual(['table shop.used']);
  expect(foreign.writtenIn(table('copied'))).toEqual([]);
});

test('such rows are followed through a rename, and forgotten when their table is emptied', () => {
  const from = [table('a'), table('b')];
  const foreign = after(
    ['import'],
    ['other', table('a')],
    ['import', ...from.map((one) => ({ ...one, from }))],
    ['other', { ...table('a'), isEmptied: true }],
  );
  expect(foreign.writtenIn(shop)).toEqual(['table shop.b']);
});

test('an equal comparison settles the writes and the doubts before it, and no later one', () => {
  const foreign = after(['import'], ['other', table('before')], ['other', table('later')]);
  foreign.doubt('shop', upTo(3));
  foreign.accept('shop', upTo(2));
  expect([foreign.writtenIn(shop), foreign.isInDoubt('shop')]).toEqual([
    ['table shop.later'],
    true,
  ]);
  foreign.accept('shop', upTo(3));
  expect([foreign.writtenIn(shop), foreign.isInDoubt('shop')]).toEqual([[], false]);
});

test('more objects than can be remembered put the whole schema in doubt', () => {
  const many = Array.from({ length: 1001 }, (_, at) => table(`t${at}`));
  expect(after(['import'], ['other', ...many]).isInDoubt('shop')).toBe(true);
});
