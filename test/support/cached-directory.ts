import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { SystemClock } from '../../base/clock.ts';
import { lockCache } from '../../cli/find-mysql/cache-lock.ts';
import { pathExists } from '../../mysql-bridge/server/machine.ts';

/** Returns the directory of this name, which the first test on a machine lets `fill` fill. */
export async function cachedDirectory(
  name: string,
  fill: (directory: string) => Promise<void>,
): Promise<string> {
  const cache = join(homedir(), '.cache', 'binraft-tests');
  await mkdir(cache, { recursive: true });
  const location = join(cache, name);
  if (await pathExists(location)) return location;
  await using _lock = await lockCache(cache, name, { clock: new SystemClock() });
  if (await pathExists(location)) return location;
  const draft = await mkdtemp(`${location}-`);
  try {
    const directory = join(draft, 'server');
    await mkdir(directory);
    await fill(directory);
    await rename(directory, location).catch(async (thrown: unknown) => {
      // A test in another network namespace does not see the lock, and may have finished first.
      if (!(await pathExists(location))) throw thrown;
    });
    return location;
  } finally {
    await rm(draft, { recursive: true, force: true });
  }
}
