import type { ClusterSession } from '../cluster-session.ts';
import type { SourcePosition } from '../core/source-position.ts';
import { ImportError } from '../errors.ts';
import { blobOf, recordSchema } from '../import-record.ts';
import type { OldServer } from '../old-server.ts';
import { findStart, readBinlogFacts } from './check-source.ts';
import type { FollowState } from './follow-state.ts';

// The row in the cluster that says how far the source has been followed.

type Session = Pick<ClusterSession, 'run'>;

export interface StoredPosition {
  /** The number of commits so far. Each commit requires the number that it has read. */
  readonly batches: number;
  readonly state: FollowState;
}

const table = `${recordSchema}.followed`;

/** Records the position of a finished copy, in the binlog of the server with this UUID. */
export async function storePosition(
  session: Session,
  uuid: string,
  from: SourcePosition,
): Promise<void> {
  await session.run(`REPLACE INTO ${table} VALUES (1, 0, ${blobOf({ ...from, server: uuid })})`);
}

/**
 * False if only a new copy helps. Rejects if the server has taken over from the source that was
 * followed, but cannot continue it. `copiedUuid` names the server that was copied.
 */
export async function canResume(
  session: Session,
  server: OldServer,
  copiedUuid: string,
): Promise<boolean> {
  const row = await readRow(session);
  if (row === null) return false;
  const state = { server: copiedUuid, pending: null, ...row.stored };
  if (row.stored.server === undefined) await session.run(stateSql(state));
  return (await findStart(server, await readBinlogFacts(server), state)) !== null;
}

/** `copied` has the schemas of the copy, which count until the first batch has stored its own. */
export async function readState(
  session: Session,
  copied: readonly string[],
): Promise<StoredPosition> {
  const row = await readRow(session);
  if (row === null) {
    const message = `${table} has lost the position in the source's binlog; run the same command again to make a new copy`;
    throw new ImportError('IMPORT_INCOMPLETE', message);
  }
  const empty = { missing: [], skipped: {}, preparedXids: [], unverified: 0, pending: null };
  return { batches: row.batches, state: { server: '', schemas: copied, ...empty, ...row.stored } };
}

/**
 * The first write of a batch. It changes no row if somebody else has committed a batch. It uses the
 * time zone, so that the cluster's binlog tells the replicas which one the batch has.
 */
export function claimSql(batches: number): string {
  return `UPDATE ${table} SET batches = batches + 1 WHERE batches = ${batches} AND FROM_UNIXTIME(id) > 0`;
}

/** Null makes the next import start over. */
export function stateSql(state: Partial<FollowState> | null): string {
  return `UPDATE /*+ SET_VAR(sql_mode = 'STRICT_ALL_TABLES') */ ${table} SET place = ${blobOf(state)}`;
}

/** The lock waits for a commit that an earlier connection has left in progress. */
async function readRow(
  session: Session,
): Promise<{ batches: number; stored: SourcePosition & Partial<FollowState> } | null> {
  const [row] = await session.run(`SELECT batches, place FROM ${table} FOR SHARE`);
  const stored = JSON.parse(String(row?.['place'] ?? null));
  return stored && { batches: Number(row?.['batches']), stored };
}
