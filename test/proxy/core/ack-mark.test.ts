import { expect, test } from 'vitest';
import { ackMarkOf, isCoveredBy } from '../../../proxy/core/ack-mark.ts';

const own = 'f1111111-1111-1111-1111-111111111111';
const other = '22222222-1111-1111-1111-111111111111';

test.each([
  [`${own}:10`, true],
  [`${own}:3-5:9`, true],
  [`${own}:11`, false],
  [`${own}:3:9-11`, false],
  [`${own}:${2 ** 39 + 1}`, false],
  [`${own}:tag:1`, false],
  [`${other}:1`, false],
  [`${own}:1,\n${other}:1`, false],
])('the ack of transaction 10 is known to cover %j: %s', (gtids, isCovered) => {
  expect(isCoveredBy(ackMarkOf({ serverUuid: own, tag: '', number: 10n }), gtids)).toBe(isCovered);
  expect(isCoveredBy(0n, gtids)).toBe(false);
});
