import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { replaceFileSync } from '../../base/durable-files.ts';
import { makeDirectory } from '../../base/make-directory.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { ReplayDecision } from '../../mysql-bridge/replication/replay/decisions/decision.ts';
import { BackupError } from '../../node/backup/errors.ts';
import { optionsText } from '../../node/backup/server-settings.ts';
import { isClaimed } from '../../node/directory/data-directory.ts';
import { doubtKinds } from './doubt-kinds.ts';
import type { RestoreDoubt } from './doubts.ts';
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
  /** What the replay has found. A later run does not repeat that part of the log. */
  doubts: z
    .array(
      z.object({
        kind: z.enum(doubtKinds),
        text: z.string(),
        table: z.object({ schema: z.string(), name: z.string() }).optional(),
      }),
    )
    .default([]),
  /** By GTID, the statements of `--replace`, and none for `--skip`. */
  decisions: z.record(z.string(), z.string()).default({}),
});

type RestoreManifest = z.infer<typeof manifestSchema>;

/**
 * Creates the directory of a restored server, or reuses that of an earlier restore. Throws
 * RESTORE_FOLDER_TAKEN if it contains anything else, or is inside a node's data directory.
 */
export function claimRestoreDirectory(
  directory: string,
  { clusterId, mysqlOptions }: { readonly clusterId: string; readonly mysqlOptions: MySqlOptions },
): Pick<RestoreManifest, 'password'> {
  for (let at = directory; at !== dirname(at); at = dirname(at))
    if (isClaimed(at)) throw taken(`${at} is the directory of a node`);
  const path = join(directory, manifestName);
  if (existsSync(path)) {
    const manifest = readManifest(directory);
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

export function readDoubts(directory: string): readonly RestoreDoubt[] {
  return readManifest(directory).doubts;
}

export function recordDoubts(directory: string, doubts: readonly RestoreDoubt[]): void {
  updateManifest(directory, { doubts: [...doubts] });
}

/** Throws RESTORE_FOLDER_TAKEN for a decision about a transaction that was applied without it. */
export function recordDecisions(
  directory: string,
  given: readonly ReplayDecision[],
  executed: GtidSet,
): void {
  const recorded = Object.entries(readManifest(directory).decisions);
  if (given.length + recorded.length === 0) return;
  const decisions = Object.fromEntries(
    recorded.filter(([gtid]) => GtidSet.parse(gtid).isSubsetOf(executed)),
  );
  for (const { gtid, statements } of given) {
    const text = JSON.stringify(statements);
    if (GtidSet.parse(gtid).isSubsetOf(executed) && decisions[gtid] !== text)
      throw taken(`${directory} has applied ${gtid} already, without this --skip or --replace`);
    decisions[gtid] = text;
  }
  updateManifest(directory, { decisions });
}

function readManifest(directory: string): RestoreManifest {
  return manifestSchema.parse(JSON.parse(readFileSync(join(directory, manifestName), 'utf8')));
}

function updateManifest(directory: string, changes: Partial<RestoreManifest>): void {
  const manifest = { ...readManifest(directory), ...changes };
  replaceFileSync(join(directory, manifestName), `${JSON.stringify(manifest)}\n`);
}

function taken(reason: string): BackupError {
  return new BackupError('RESTORE_FOLDER_TAKEN', `${reason}: give a new directory`);
}
