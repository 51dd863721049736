import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { stateFile } from '../../../../base/state-file.ts';
import { RebuildHistory } from '../../../../mysql-bridge/consistency/repair/rebuild-history.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

test('the reason for a rebuild is remembered for a month, across restarts', async () => {
  using directory = temporaryDirectory();
  const path = join(directory.path, 'note.json');
  const day = 24 * 60 * 60_000;
  await new RebuildHistory(stateFile(path)).add(['shop.orders', 'shop.items'], day);
  const history = new RebuildHistory(stateFile(path));
  expect(await history.earlierOf(['a', 'shop.items'], 2 * day)).toBe('shop.items');
  expect(await history.earlierOf(['a'], 2 * day)).toBeNull();
  expect(await history.earlierOf(['shop.items'], 32 * day)).toBeNull();
  writeFileSync(path, 'no JSON');
  await expect(history.earlierOf(['a'], 0)).rejects.toMatchObject({ kind: 'never' });
});
