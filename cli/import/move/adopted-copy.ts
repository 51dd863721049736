import { isDeepStrictEqual } from 'node:util';
import { escape as quote } from 'mysql2';
import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf } from '../../../base/errors.ts';
import { EventType } from '../../../mysql-bridge/formats/binlog/event-types.ts';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { firstBinlogOffset } from '../../../mysql-bridge/formats/protocol/commands.ts';
import type { FoundPorts } from '../../changes/find-ports.ts';
import { type BinlogWriter, type SourcePosition, writerOf } from '../core/source-position.ts';
import { ImportError } from '../errors.ts';
import {
  type BinlogFacts,
  bytesAfter,
  findStart,
  readBinlogFacts,
} from '../follow/check-source.ts';
import { SourceEvents } from '../follow/source-events.ts';
import { openDump } from '../follow/source-link.ts';
import { storePosition } from '../follow/stored-position.ts';
import { findSystemZone } from '../follow/system-zone.ts';
import type { ImportContext, ImportPlan } from '../import-plan.ts';
import type { AdoptedCopy } from '../import-record.ts';
import type { OldServer } from '../old-server.ts';
import { moveSystemEvents } from './events.ts';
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
  const uuid = (await isOwnBinlog(adopted, server, facts, context.clock)) ? facts.uuid : '';
  const state = { ...position, server: uuid, pending: null };
  // The refusals of `findStart` advise a new copy, which no import makes of adopted data.
  if ((await findStart(server, facts, state).catch(() => null)) === null) {
    const place = position.gtids ?? `${position.file}:${position.position}`;
    const lacking = GtidSet.parse(position.gtids ?? '').subtract(facts.executed);
    const why = lacking.isEmpty
      ? ''
      : `, and has the transactions ${lacking} that this server lacks`;
    const message = `the binlog of ${server.name} does not continue the adopted data, which ends at ${place}${why}. Name the server that was copied. If it has purged that binlog, keep binlogs for longer, and adopt it again`;
    throw new ImportError('IMPORT_SOURCE_FAILED', message);
  }
  if (!context.choices.isForced) await checkUnused(adopted, context, ports);
  return { ...adopted, uuid };
}

/** Writes the records that a logical copy would have left. The last write decides. */
export async function beginAdoptedMove(
  adopted: AdoptedCopy,
  { session, record }: ImportContext,
  { move, server }: { readonly move: MoveRecord; readonly server: OldServer },
): Promise<void> {
  const run: RunSql = (sql) => session.run(sql);
  // A directory does not tell the zone of its host.
  await moveSystemEvents(run, await findSystemZone(server, { run }));
  const { uuid, schemas, accounts, unlockedAccounts, accountDigests, passwordDigests } = adopted;
  const clusterFence = { ...move.details.clusterFence, accounts: unlockedAccounts };
  const details = {
    ...move.details,
    accountDigests,
    passwordDigests,
    imported: { schemas, accounts },
    clusterFence,
  };
  await writeMove(run, { ...move, details });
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

/** A position means something only on the server that wrote it. */
async function isOwnBinlog(
  { uuid, position, writer, upstream }: AdoptedCopy,
  server: OldServer,
  facts: BinlogFacts,
  clock: Clock,
): Promise<boolean> {
  if (![facts.uuid, ''].includes(uuid) || !(await isBetweenTransactions(server, position)))
    return false;
  // A server that was started on a copy of the files has the same UUID, but a binlog of its own.
  if (writer) return isDeepStrictEqual(writer, await readWriter(server, facts, position, clock));
  if (uuid !== '') return true;
  // A clone does not name its server, so its GTIDs decide if it has any.
  if (facts.hasGtids && position.gtids) return false;
  if (upstream === undefined) return true;
  const channels = await server.query('SHOW REPLICA STATUS');
  return (
    !upstream.includes(facts.uuid) &&
    channels.every((channel) => upstream.includes(String(channel['Source_UUID'])))
  );
}

/** No statement shows the time of an event. */
async function readWriter(
  server: OldServer,
  { uuid }: BinlogFacts,
  { file }: SourcePosition,
  clock: Clock,
): Promise<BinlogWriter> {
  try {
    await using dump = await openDump(server, uuid, clock);
    const events = new SourceEvents(
      dump,
      server.name,
      { file, offset: BigInt(firstBinlogOffset) },
      clock,
    ).read();
    for (;;) {
      const { header } = (await events.next()).value;
      if (header.type === EventType.formatDescription) return writerOf(header);
    }
  } catch (cause) {
    const message = `cannot read ${file} of ${server.name}: ${messageOf(cause)}`;
    throw new ImportError('IMPORT_SOURCE_FAILED', message, cause);
  }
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
