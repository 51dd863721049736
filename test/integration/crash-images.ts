import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { cp, mkdir, readFile, realpath, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { filesOf } from '../log-store/support.ts';

// Runs a program once, and derives what a crash at each of its writes would have left on disk.

const run = promisify(execFile);
const recorder = fileURLToPath(new URL('write-recorder.c', import.meta.url));

interface Step {
  readonly kind: string;
  readonly name: string;
  readonly newName: string;
}

export interface CrashImage {
  /**
   * `killed`: everything up to this step is there. `torn`: only half of this write is. `cut`: the
   * power fails, so deletions have happened, but all that was not synced is lost.
   */
  readonly crash: 'killed' | 'torn' | 'cut';
  readonly step: string;
}

/** Runs Node.js with `args`, and then puts one image after another in the place of `directory`. */
export async function* crashImages(
  directory: string,
  args: readonly string[],
  scratch: string,
): AsyncGenerator<CrashImage> {
  const steps = await recordSteps(directory, args, scratch);
  const imageOf = (number: number): string => join(scratch, String(number));
  /** For each file or directory, the image that shows it as it was last synced. */
  const synced = new Map<string, string>();
  for (const [at, { kind, name, newName }] of steps.entries()) {
    const image = imageOf(at + 1);
    const step = `${at + 1}: ${kind} ${name}`;
    const durable = (one: string): string => synced.get(one) ?? join(imageOf(0), one);
    if (kind.endsWith('sync')) synced.set(name, join(image, name));
    if (kind === 'rename') synced.set(newName, durable(name));

    if (kind !== 'sync') {
      await replace(directory, image);
      yield { crash: 'killed', step };
    }
    if (kind.startsWith('write')) {
      await replace(directory, image);
      const sizes = [
        await sizeOf(join(imageOf(at), name)),
        await sizeOf(join(image, name)),
      ] as const;
      await truncate(join(directory, name), Math.floor((sizes[0] + sizes[1]) / 2));
      yield { crash: 'torn', step };
    }
    await replace(directory, image);
    await loseUnsynced(directory, durable);
    yield { crash: 'cut', step };
  }
}

async function recordSteps(
  directory: string,
  args: readonly string[],
  images: string,
): Promise<readonly Step[]> {
  await mkdir(images);
  const library = join(images, 'recorder.so');
  await run('cc', ['-shared', '-fPIC', '-o', library, recorder, '-ldl']);
  await replace(join(images, '0'), directory);
  const real = await realpath(directory);
  const env = { LD_PRELOAD: library, RECORDED_DIRECTORY: real, RECORDED_IMAGES: images };
  await run(process.execPath, args, { env: { ...process.env, ...env } });
  const lines = (await readFile(join(images, 'steps'), 'utf8')).trim().split('\n');
  return lines.map((line) => {
    const [kind = '', path = '', newPath = ''] = line.split(' ');
    return { kind, name: relative(real, path), newName: relative(real, newPath) };
  });
}

/** LevelDB relies on a file's sync to store its name too. Other files need their directory's. */
async function loseUnsynced(directory: string, durable: (name: string) => string): Promise<void> {
  for (const name of await filesOf(directory)) {
    const path = join(directory, name);
    const parent = dirname(name);
    const isListed = existsSync(join(durable(parent), relative(parent, name)));
    if (!isListed && !parent.endsWith('level')) await rm(path);
    else if (!existsSync(durable(name))) await writeFile(path, '');
    else await cp(durable(name), path);
  }
}

async function replace(directory: string, image: string): Promise<void> {
  await rm(directory, { recursive: true, force: true });
  await cp(image, directory, { recursive: true });
}

async function sizeOf(path: string): Promise<number> {
  return existsSync(path) ? (await stat(path)).size : 0;
}
