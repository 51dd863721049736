import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { stateFile } from '../../../../base/state-file.ts';
import { RebuildNote } from '../../../../mysql-bridge/replication/repair/rebuild-note.ts';
import { temporaryFolder } from '../../../support/temporary-folder.ts';

test('what a server was rebuilt for is remembered for a month, by whoever runs next', async () => {
  using folder = temporaryFolder();
  const path = join(folder.path, 'note.json');
  const day = 24 * 60 * 60_000;
  await new RebuildNote(stateFile(path)).add(['shop.orders', 'shop.items'], day);
  const note = new RebuildNote(stateFile(path));
  expect(await note.earlierOf(['a', 'shop.items'], 2 * day)).toBe('shop.items');
  expect(await note.earlierOf(['a'], 2 * day)).toBeNull();
  expect(await note.earlierOf(['shop.items'], 32 * day)).toBeNull();
  writeFileSync(path, 'no JSON');
  await expect(note.earlierOf(['a'], 0)).rejects.toMatchObject({ kind: 'never' });
});
