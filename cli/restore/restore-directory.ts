import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { replaceFileSync } from '../../base/durable-files.ts';
import { makeDirectory } from '../../base/make-directory.ts';
import { BackupError } from '../../node/backup/errors.ts';
import { optionsText } from '../../node/backup/server-settings.ts';
import { isClaimed } from '../../node/directory/data-directory.ts';
import type { MySqlOptions } from './restore-options.ts';
import { sharedText } from './restore-options.ts';

const manifestName = 'restore.json';
const manifestSchema = z.object({
  version: z.literal(1),
  clusterId: z.string(),
  /** The password of binraft's own account on this server. */
  password: z.string(),
  /** The server options with which the log was applied. */
  mysqlOptions: z.record(z.string(), z.string()).default({}),
});

/**
 * Creates the directory of a restored server, or reuses that of an earlier restore. Throws
 * RESTORE_FOLDER_TAKEN if it contains anything else, or is inside a node's data directory.
 */
export function claimRestoreDirectory(
  directory: string,
  { clusterId, mysqlOptions }: { readonly clusterId: string; readonly mysqlOptions: MySqlOptions },
): Pick<z.infer<typeof manifestSchema>, 'password'> {
  for (let at = directory; at !== dirname(at); at = dirname(at))
    if (isClaimed(at)) throw taken(`${at} is the directory of a node`);
  const path = join(directory, manifestName);
  if (existsSync(path)) {
    const manifest = manifestSchema.parse(JSON.parse(readFileSync(path, 'utf8')));
    if (manifest.clusterId !== clusterId)
      throw taken(`${directory} was restored from cluster ${manifest.clusterId}`);
    const before = optionsText({ options: manifest.mysqlOptions });
    // A restore that has stopped for lack of an option continues with it.
    if (sharedText(manifest.mysqlOptions) === sharedText(mysqlOptions)) return manifest;
    throw taken(`${directory} was restored with other server options (${before})`);
  }
  makeDirectory(directory);
  if (readdirSync(directory).length > 0) throw taken(`${directory} is not empty`);
  const password = randomBytes(24).toString('base64url');
  replaceFileSync(path, `${JSON.stringify({ version: 1, clusterId, password, mysqlOptions })}\n`);
  return { password };
}

function taken(reason: string): BackupError {
  return new BackupError('RESTORE_FOLDER_TAKEN', `${reason}: give a new directory`);
}
