import { expect, test } from 'vitest';
import { copyPosition } from '../../../cli/adopt/copy-position.ts';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';

const uuid = '3e11fa47-71ca-11e1-9e33-c80aa9429562';
const at = (number: number) => ({ file: `binlog.00000${number}`, position: 200 });

test.each([
  ['during the clone', at(4), at(4)],
  ['before the clone', at(1), at(3)],
  ['in a binlog that has been reset', at(9), at(3)],
  ['unknown', null, at(3)],
])('a clone whose last commit is %s is followed from where it ends', (_, lastCommit, wanted) => {
  const origin = { uuid, position: at(3), clone: { latest: at(5) } };
  expect(copyPosition(origin, { lastCommit, executed: new GtidSet() })).toEqual({
    ...wanted,
    gtids: null,
  });
});

test('a server that once was a clone is followed from the end of its own binlog', () => {
  const copy = { lastCommit: at(7), executed: new GtidSet() };
  expect(copyPosition({ uuid, position: at(2), clone: null }, copy)).toMatchObject(at(2));
});

test.each([
  ['1-20', true],
  ['1', true],
  ['1-8:10-20', false],
  ['2-20', false],
])('the GTIDs %s alone say where to go on: %s', (numbers, isEnough) => {
  const copy = { lastCommit: null, executed: GtidSet.parse(`${uuid}:${numbers}`) };
  expect(copyPosition({ uuid, position: null, clone: null }, copy) !== null).toBe(isEnough);
});

test("a copy that came with its binlog keeps the gaps of the source's own GTIDs", () => {
  const origin = { uuid, position: at(2), clone: null, writer: { serverId: 1, timestamp: 1 } };
  const gtids = `${uuid}:1-8:10-20`;
  const copy = { lastCommit: null, executed: GtidSet.parse(gtids) };
  expect(copyPosition(origin, copy)).toEqual({ ...at(2), gtids });
});
