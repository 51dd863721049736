import { chmod, copyFile, glob, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Architecture } from './architectures.ts';
import { licenseTexts } from './licenses.ts';
import { nativeFiles, requireNativeFiles } from './native-modules.ts';
import { type NodeSource, runtimeDirectory, runtimeProgram, unpackNode } from './node-runtime.ts';
import { run } from './programs.ts';

// Turns the npm package into a directory that runs on a host without npm.

/** The files that every package for one architecture has. */
export interface ProgramTree {
  readonly directory: string;
  readonly architecture: Architecture;
  /** An empty directory on the same file system, which the caller deletes. */
  readonly scratch: string;
}

const executables: readonly string[] = ['cli/binraft.sh', runtimeProgram];

/** Nothing reads these at run time. */
const needless: readonly string[] = [
  'package-lock.json',
  'node_modules/{@types,undici-types}',
  'node_modules/classic-level/deps',
  'node_modules/{*,@*/*}/test',
  'node_modules/**/{.*,*.d.ts,*.d.cts,*.d.mts,*.map,*.html,*.sh}',
];

export async function fillProgramTree(
  tree: ProgramTree,
  packageFile: string,
  node: NodeSource,
): Promise<void> {
  const { directory, architecture } = tree;
  await unpackNode(node, { ...tree, directory: join(directory, runtimeDirectory) });
  // The bundled dependencies come from the checkout, where anything may have changed them.
  const withoutBundle = ['--strip-components=1', '--exclude=package/node_modules'];
  await run('tar', '-xf', packageFile, '-C', directory, '--no-same-owner', ...withoutBundle);
  const lock = 'package-lock.json';
  await copyFile(join(dirname(import.meta.dirname), lock), join(directory, lock));
  await installLocked(directory, architecture);
  requireNativeFiles(directory, architecture);
  await writeFile(join(directory, 'THIRD-PARTY-LICENSES'), licenseTexts(directory));
  await prune(tree);
  await run('chmod', '-R', 'a-x,u=rwX,go=rX', directory);
  for (const file of executables) await chmod(join(directory, file), 0o755);
}

/** npm verifies each download with the checksum in the lock file, and runs none of its code. */
async function installLocked(directory: string, { node }: Architecture): Promise<void> {
  await run(
    ...['npm', 'ci', `--prefix=${directory}`, '--os=linux', '--libc=glibc', `--cpu=${node}`],
    ...['--omit=dev', '--include=optional', '--ignore-scripts', '--no-bin-links'],
    ...['--no-audit', '--loglevel=error'],
  );
}

async function prune({ directory, architecture }: ProgramTree): Promise<void> {
  const kept = nativeFiles(architecture);
  const found = glob([...needless, '**/*.{node,so}'], { cwd: directory });
  for (const path of await Array.fromAsync(found))
    if (!kept.includes(path)) await rm(join(directory, path), { recursive: true, force: true });
  await run('find', directory, '-type', 'd', '-empty', '-delete');
}
