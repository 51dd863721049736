import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expect, test } from 'vitest';
import { listTree } from '../../base/list-tree.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

test('a tree is listed with parents first, and no symbolic link is followed', async () => {
  using directory = temporaryDirectory();
  const root = join(directory.path, 'root');
  mkdirSync(join(root, 'a/b'), { recursive: true });
  writeFileSync(join(root, 'a/b/file'), '');
  writeFileSync(join(directory.path, 'outside'), '');
  symlinkSync(directory.path, join(root, 'link'));

  const entries = await listTree(root);
  const paths = entries.map(({ parentPath, name }) => relative(root, join(parentPath, name)));
  expect(paths).toEqual(['a', 'link', 'a/b', 'a/b/file']);
});
