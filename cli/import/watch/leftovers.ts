import type { TargetSchema } from '../check-target.ts';
import { readClusterAccounts } from '../cluster-accounts.ts';
import { ClusterSchemas } from '../cluster-schemas.ts';
import { quotedAccount, userOf } from '../core/accounts.ts';
import { ImportError } from '../errors.ts';
import type { ImportContext, ImportPlan } from '../import-plan.ts';
import { accountsSchema } from './logged-writes.ts';
import type { RemovalObstacle } from './write-watch.ts';

// What an unfinished import has left is removed only if nobody else has written to it.

/** `isAdoptionUnused`: the schemas of an adoption were just found to be unchanged. */
export function startWatching(
  { schemas }: ImportPlan,
  { record, watch }: ImportContext,
  isAdoptionUnused: boolean,
): void {
  const earlier = record.schemas.flatMap(({ name, fingerprint }) =>
    fingerprint === null ? name : [],
  );
  // The other schemas have no rows, or still have their fingerprints.
  const checked = schemas
    .filter(({ name, hasLeftovers }) => !hasLeftovers || !earlier.includes(name))
    .map(({ name }) => name);
  (record.accounts.length > 0 ? earlier : checked).push(accountsSchema);
  watch.start({ earlier, checked: isAdoptionUnused ? [...checked, ...earlier] : checked });
}

/** Null if nothing in the schema was written by somebody else. */
export async function obstacleIn(
  schema: string,
  { watch, session }: ImportContext,
): Promise<RemovalObstacle | null> {
  if (!(await new ClusterSchemas(session).objects(schema))?.length) return null;
  return await watch.obstacle({ schema, kind: 'schema', name: '' }, (sql) => session.run(sql));
}

/** Rejects if others have written to these schemas, and before a removal also if they may have. */
export async function checkLeftovers(
  schemas: readonly Pick<TargetSchema, 'name'>[],
  context: ImportContext,
  purpose: 'resume' | 'remove',
): Promise<void> {
  for (const { name } of schemas) {
    const obstacle = await obstacleIn(name, context);
    if (obstacle === null || (purpose === 'resume' && !obstacle.isCertain)) continue;
    const message = `${name} holds an unfinished import, and ${obstacle.why}. Nothing of it was removed. Save what you need, drop the schema ${name}, and run the same command again`;
    throw new ImportError('IMPORT_TARGET_TAKEN', message);
  }
}

/** Rejects if others have changed one of these accounts, whose old password would come back. */
export async function checkLeftAccounts(
  accounts: readonly string[],
  { watch, session }: ImportContext,
): Promise<void> {
  if (accounts.length === 0) return;
  const { existing } = await readClusterAccounts(session, []);
  const left = accounts.filter((name) => existing.has(name));
  const written = await watch.changedUsers(left.map(userOf), (sql) => session.run(sql));
  const changed = left.filter((name) => written.has(userOf(name))).map(quotedAccount);
  if (changed.length === 0) return;
  const message = `another session has changed accounts that an unfinished import has created, and the import would undo that. Nothing was removed. Make the same changes at the source, run DROP USER ${changed.join(', ')} in the cluster, and run the same command again`;
  throw new ImportError('IMPORT_TARGET_TAKEN', message);
}
