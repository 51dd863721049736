import { expect, test } from 'vitest';
import { restoreSizes } from '../../../cli/restore/restore-sizes.ts';

const gibibyte = 1024 ** 3;

test.for([
  { total: 2, free: 2, data: 1000, pool: 1 / 8 },
  { total: 64, free: 4, data: 1, pool: 1 },
  { total: 64, free: 60, data: 1000, pool: 8, redo: 1 },
])(
  'a restored server follows the memory of its host (GiB): %o',
  ({ total, free, data, pool, redo }) => {
    const memory = { totalBytes: total * gibibyte, freeBytes: free * gibibyte };

    expect(restoreSizes(memory, data * gibibyte)).toEqual({
      bufferPoolBytes: pool * gibibyte,
      redoLogBytes: redo && redo * gibibyte,
    });
  },
);
