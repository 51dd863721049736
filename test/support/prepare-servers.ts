import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { replaceFileSync } from '../../base/durable-files.ts';
import { isClaimed } from '../../node/directory/data-directory.ts';
import { copyInitialised, testClusterSecret } from './mysql-server.ts';

/** Like `giveEmptyServers`, but a cluster that has run before is left unchanged. */
export async function prepareServers(directory: string, ids: readonly string[]): Promise<void> {
  if (!ids.some((id) => isClaimed(join(directory, id)))) await giveEmptyServers(directory, ids);
}

/** Gives the nodes initialised data directories, and the secret that those were created with. */
export async function giveEmptyServers(directory: string, ids: readonly string[]): Promise<void> {
  for (const id of ids) {
    const server = join(directory, id, 'mysql');
    await mkdir(server, { recursive: true, mode: 0o700 });
    await copyInitialised(server);
  }
  replaceFileSync(join(directory, 'cluster.secret'), `${testClusterSecret}\n`);
}
