import { escape as quote } from 'mysql2';
import { scaledDeadline } from '../../../base/deadline.ts';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { FoundPorts } from '../../changes/find-ports.ts';
import type { SourcePosition } from '../core/source-position.ts';
import { ImportError } from '../errors.ts';
import { bytesAfter, findStart, readBinlogFacts } from '../follow/check-source.ts';
import { storePosition } from '../follow/stored-position.ts';
import type { ImportContext, ImportPlan } from '../import-plan.ts';
import type { AdoptedCopy } from '../import-record.ts';
import type { OldServer } from '../old-server.ts';
import { type MoveRecord, writeMove } from './move-record.ts';
import { OtherWriters } from './other-writers.ts';
import { executedGtids, type RunSql, readValue } from './sql.ts';

// Makes the data that `binraft adopt` has brought the copy of a move.

/** The log of an unused cluster has only a few transactions. */
const readMsMax = scaledDeadline(60_000);

/**
 * Returns the copy with this server's UUID, or with none if its position is in another binlog.
 * Rejects if this server cannot continue the copy, or if the copy is in use. Only reads.
 */
export async function checkAdoptedCopy(
  adopted: AdoptedCopy,
  context: ImportContext,
  { server, ports }: { readonly server: OldServer; readonly ports: FoundPorts },
): Promise<AdoptedCopy> {
  const { position } = adopted;
  const facts = await readBinlogFacts(server);
  // Neither a clone nor a backup names its server.
  const isOwn =
    [facts.uuid, ''].includes(adopted.uuid) && (await isBetweenTransactions(server, position));
  const uuid = isOwn ? facts.uuid : '';
  // The refusals of `findStart` advise a new copy, which no import makes of adopted data.
  const state = { ...position, server: uuid, pending: null };
  if ((await findStart(server, facts, state).catch(() => null)) === null) {
    const place = position.gtids ?? `${position.file}:${position.position}`;
    const message = `the binlog of ${server.name} does not continue the adopted data, which ends at ${place}. Name the server that was copied. If it has purged that binlog, keep binlogs for longer, and adopt it again`;
    throw new ImportError('IMPORT_SOURCE_FAILED', message);
  }
  if (!context.choices.isForced) await checkUnused(adopted, context, ports);
  return { ...adopted, uuid };
}

/** Writes the records that a logical copy would have left. The last write decides. */
export async function beginAdoptedMove(
  adopted: AdoptedCopy,
  { session, record }: ImportContext,
  move: MoveRecord,
): Promise<void> {
  const { uuid, schemas, accounts, unlockedAccounts, accountDigests } = adopted;
  const clusterFence = { ...move.details.clusterFence, accounts: unlockedAccounts };
  const details = {
    ...move.details,
    accountDigests,
    imported: { schemas, accounts },
    clusterFence,
  };
  await writeMove((sql) => session.run(sql), { ...move, details });
  await storePosition(session, uuid, adopted.position);
  await record.beginFollowing([], { uuid, missing: [] });
}

/** A logical copy of such data can take days, so no import removes it to start over. */
export function checkNotAdopted({ schemas }: ImportPlan, { record }: ImportContext): void {
  const adopted = record.schemas.filter(
    ({ name, isAdopted }) =>
      isAdopted && schemas.some((one) => one.name === name && one.hasLeftovers),
  );
  if (adopted.length === 0) return;
  const message = `this import needs a new copy of ${adopted.map(({ name }) => name).join(', ')}, and does not remove adopted data. Adopt the source again into a new cluster, or drop those schemas to copy them with SQL`;
  throw new ImportError('IMPORT_TARGET_TAKEN', message);
}

async function isBetweenTransactions(server: OldServer, place: SourcePosition): Promise<boolean> {
  if (place.file === '' || (await bytesAfter(server, place)) === null) return false;
  const events = await server
    .query(`SHOW BINLOG EVENTS IN ${quote(place.file)} FROM ${place.position} LIMIT 1`)
    .catch(() => null);
  return events?.every((event) => /gtid|rotate|stop/i.test(String(event['Event_type']))) ?? false;
}

/** Following locks the accounts, which must not happen to a cluster that applications use. */
async function checkUnused(
  { schemas: names, clusterGtids }: AdoptedCopy,
  { session, clock }: ImportContext,
  { binlog }: FoundPorts,
): Promise<void> {
  const run: RunSql = (sql) => session.run(sql);
  const isLowerCase = (await readValue(run, 'SELECT @@lower_case_table_names')) !== '0';
  using writers = new OtherWriters({
    after: GtidSet.parse(clusterGtids),
    since: 'the adoption',
    schemas: () => ({ kind: 'only', names, isLowerCase }),
    binlog,
    clock,
  });
  await writers
    .check(await executedGtids(run), AbortSignal.timeout(readMsMax))
    .catch((cause: unknown) => {
      const why = writers.finding ?? "the cluster's log since the adoption cannot be read in time";
      const message = `${why}. If no application uses the cluster yet, add --force; the cutover still compares all data`;
      throw new ImportError('IMPORT_TARGET_TAKEN', message, cause);
    });
}
