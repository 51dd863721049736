import { mkdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { packageVersion } from '../node/version.ts';
import type { ProgramTree } from './program-tree.ts';
import { run } from './programs.ts';

/** Each version unpacks into a directory of its own, so it never replaces a running node's files. */
export async function buildArchive(tree: ProgramTree, out: string): Promise<string> {
  const name = `binraft-${packageVersion}-linux-${tree.architecture.debian}`;
  const root = join(tree.scratch, name);
  await run('cp', '-al', tree.directory, root);
  await mkdir(join(root, 'bin'));
  await symlink('../cli/binraft.sh', join(root, 'bin/binraft'));
  const file = join(out, `${name}.tar.gz`);
  const layout = ['--sort=name', '--owner=0', '--group=0', '--mode=go=rX'];
  await run('tar', '-czf', file, ...layout, '-C', tree.scratch, name);
  return file;
}
