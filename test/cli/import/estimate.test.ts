import { expect, test } from 'vitest';
import { estimateLines } from '../../../cli/import/estimate.ts';

const terabyte = {
  rowBytes: 1e12,
  fileBytes: 1e12,
  version: '8.4.2',
  isManaged: false,
  isWhole: true,
};

test('a terabyte takes days with an import, and hours with an adoption', () => {
  expect(estimateLines(terabyte, '8.4.5')).toEqual([
    'this import takes about 4 d for 931 GiB',
    'binraft adopt takes about 3 h, and two more nodes then need 14 h',
    'binraft adopt is the better way. It needs a new cluster; begin with binraft adopt --check',
  ]);
});

test.each([
  [{ rowBytes: 1e9, fileBytes: 1e9 }, 'this import is the better way'],
  [{ version: '8.0.40' }, 'a new cluster with MySQL 8.0.40'],
  [{ version: '5.7.44' }, 'needs MySQL 8.0.26'],
  [{ version: '10.11.2-MariaDB' }, 'needs MySQL 8.0.26'],
  [{ isManaged: true }, 'managed service'],
  [{ isWhole: false }, 'only whole servers'],
])('with %o, the advice is "%s"', (change, advice) => {
  expect(estimateLines({ ...terabyte, ...change }, '8.4.5').at(-1)).toContain(advice);
});
