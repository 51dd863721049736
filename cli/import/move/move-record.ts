import type { MovedSchemas } from '../../../mysql-bridge/consumers/way-back.ts';
import { type MovePhase, moveSchema } from '../../../mysql-bridge/formats/protocol/move-phase.ts';
import { isMovePhase } from '../../../node/cluster/status/move-status.ts';
import { ImportError } from '../errors.ts';
import type { OldServerAddress } from '../old-server.ts';
import type { AccountDigests, CarriedAccount } from './account-updates.ts';
import type { SwitchedAccount } from './account-withdrawals.ts';
import type { ClusterFence } from './cluster-fence.ts';
import type { NetTimeout } from './net-timeout.ts';
import type { SourceFence } from './source-fence.ts';
import { literal, type RunSql, readValue } from './sql.ts';

// The state of a move is kept in the cluster, so that a command on any host can continue it.

/** The digests are of the source's accounts, as they were when the cluster last got them. */
export interface MoveDetails extends AccountDigests {
  /** A record of version 0.3.0 has no `ssl`. */
  readonly address: Omit<OldServerAddress, 'password' | 'sslIdentity'>;
  readonly uuid: string;
  /** The schemas that the command line names; empty for a whole server. */
  readonly named: readonly string[];
  /** The imported accounts that RENAME USER has changed in the cluster. */
  readonly renamed?: readonly CarriedAccount[];
  /** The imported accounts at the cutover. */
  readonly switched?: readonly SwitchedAccount[];
  /** What a repeated import may remove, until it is handed over to applications. */
  readonly imported: { readonly schemas: readonly string[]; readonly accounts: readonly string[] };
  readonly clusterFence: ClusterFence;
  /** Null unless a cutover makes the source read-only. */
  readonly sourceFence: SourceFence | null;
  /** The schemas that the source replicates after the cutover; null if there is no way back. */
  readonly wayBack: MovedSchemas | null;
  /** What the source gets back when the way back ends. A record of 0.4.0 lacks it. */
  readonly netTimeout?: NetTimeout | undefined;
}

export interface MoveRecord {
  /** `USER@HOST:PORT` */
  readonly source: string;
  readonly phase: MovePhase;
  readonly details: MoveDetails;
}

const state = `${moveSchema}.state`;
export const requestTable: string = `${moveSchema}.request`;

/** Null if no move is in progress. The lock waits for a commit that is still running. */
export async function readMove(run: RunSql): Promise<MoveRecord | null> {
  const tables = await run(
    `SELECT 1 FROM information_schema.tables WHERE table_schema = '${moveSchema}' AND table_name = 'state'`,
  );
  if (tables.length === 0) return null;
  const [row] = await run(`SELECT * FROM ${state} JOIN ${moveSchema}.details USING (id) FOR SHARE`);
  if (row === undefined) return null;
  const phase = String(row['phase']);
  if (isMovePhase(phase))
    return { source: String(row['source']), phase, details: JSON.parse(String(row['details'])) };
  const message = `the move is in the unknown phase "${phase}"; use the version of binraft that began it`;
  throw new ImportError('CUTOVER_REFUSED', message);
}

/** Only for the phases before a cutover, and only under the import's lock. */
export async function writeMove(
  run: RunSql,
  { source, phase, details }: MoveRecord,
): Promise<void> {
  if ((await readMove(run)) === null) await createTables(run);
  await run(`REPLACE INTO ${moveSchema}.details VALUES (1, ${literal(JSON.stringify(details))})`);
  await run(
    `REPLACE INTO ${state} VALUES (1, ${literal(source)}, '${phase}', 0, UNIX_TIMESTAMP())`,
  );
}

/** The details have a table of their own, because every report logs the whole row of the state. */
async function createTables(run: RunSql): Promise<void> {
  await run(`CREATE DATABASE IF NOT EXISTS ${moveSchema} CHARACTER SET utf8mb4`);
  for (const table of [
    `${requestTable} (id INT PRIMARY KEY, token TEXT, choices TEXT, answer LONGTEXT)`,
    `${moveSchema}.details (id INT PRIMARY KEY, details LONGTEXT)`,
    `${state} (id INT PRIMARY KEY, source TEXT, phase TEXT, lag_seconds DOUBLE, reported_at BIGINT)`,
  ])
    await run(`CREATE TABLE IF NOT EXISTS ${table}`);
}

/** One commit, which changes nothing unless the phase is `from`. `run` must not retry. */
export async function changePhase(
  run: RunSql,
  from: MovePhase,
  { phase, details }: MoveRecord,
): Promise<void> {
  await run(
    `UPDATE ${state} JOIN ${moveSchema}.details USING (id)
     SET phase = '${phase}', details = ${literal(JSON.stringify(details))}, reported_at = UNIX_TIMESTAMP()
     WHERE id = 1 AND phase = '${from}'`,
  );
  if ((await readValue(run, `SELECT phase FROM ${state}`)) !== phase)
    throw new Error('another command has changed the phase of the move');
}

/** `lagSeconds` is null while the source does not answer. */
export async function reportLag(run: RunSql, lagSeconds: number | null): Promise<void> {
  await run(
    `UPDATE ${state} SET lag_seconds = ${lagSeconds}, reported_at = UNIX_TIMESTAMP() WHERE id = 1`,
  );
}

export async function forgetMove(run: RunSql): Promise<void> {
  await run(`DROP DATABASE IF EXISTS ${moveSchema}`);
}
