import { randomUUID } from 'node:crypto';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { OperationalError } from '../../base/errors.ts';
import { quoteName } from '../../base/quote-name.ts';
import type { ImportTarget } from '../import/cluster-connection.ts';
import { connectToCluster, serverError, wireText } from '../import/cluster-connection.ts';
import { errorNumber } from '../scratch/sql-target.ts';
import { renderTable } from '../text/table.ts';
import type { Terminal } from '../text/terminal.ts';
import { onceObjects } from './once-objects.ts';
import { grantsOn } from './procedure-grants.ts';

export interface InstallOnceOptions {
  readonly target: ImportTarget;
  readonly schema: string;
  /** Absent: as it was set before, or the default of `deploy/once.sql`. */
  readonly keepDays?: number | undefined;
}

const onceDone = 31001;
/** The comment of each object of `deploy/once.sql` begins like this. */
const ownComment = 'binraft: ';
/** With these lines of version 0.7.0 and earlier, a wrong clock deletes recent keys. */
const outdatedLine = /cutoff = UTC_TIMESTAMP\(3\) - INTERVAL|MAX\(used_at\) \+ INTERVAL 2 HOUR/;
const objectsSql = `
  SELECT 'table' AS kind, TABLE_NAME AS name, TABLE_COMMENT AS comment, NULL AS body
    FROM information_schema.TABLES
    WHERE TABLE_SCHEMA = DATABASE() AND TABLE_NAME IN ('once_keys', 'once_periods')
  UNION ALL SELECT LOWER(ROUTINE_TYPE), LOWER(ROUTINE_NAME), ROUTINE_COMMENT, ROUTINE_DEFINITION
    FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = DATABASE()
  UNION ALL SELECT 'event', LOWER(EVENT_NAME), EVENT_COMMENT, NULL
    FROM information_schema.EVENTS WHERE EVENT_SCHEMA = DATABASE()`;

/**
 * `binraft install-once`: creates what is missing, and tries the result. It replaces only an
 * outdated `once_forget`, so it can run beside applications. Rejects with ONCE_NOT_INSTALLED.
 */
export async function runInstallOnce(
  { target, schema, keepDays }: InstallOnceOptions,
  terminal: Terminal,
): Promise<void> {
  try {
    await using closers = new AsyncDisposableStack();
    const session = closers.adopt(await connectToCluster(target), (one) => one.destroy());
    await session.query(wireText(Buffer.from(`USE ${quoteName(schema)}`)));
    const rows = await createMissing(session);
    terminal.line(renderTable(['object', 'name', 'state'], rows, { colours: terminal.hasColours }));
    if (keepDays !== undefined)
      await session.query(`ALTER EVENT once_clean_up DO CALL once_forget(${keepDays})`);
    await tryKey(session);
    terminal.line(
      `\nVerified in ${schema}: once() accepts a new key, and refuses it a second time.`,
    );
    terminal.line(await cleanUpText(session));
  } catch (cause) {
    if (cause instanceof OperationalError) throw cause;
    throw notInstalled(`cannot install into ${schema}: ${serverError(cause)}`, cause);
  }
}

/** Returns a row for each object, which says what was done. */
async function createMissing(session: Connection): Promise<readonly string[][]> {
  const [present] = await session.query<RowDataPacket[]>(objectsSql);
  const objects = onceObjects().map((object) => ({
    ...object,
    found: present.find((row) => row['kind'] === object.kind && row['name'] === object.name),
  }));
  const foreign = objects.find(({ found }) => found && !found['comment'].startsWith(ownComment));
  if (foreign !== undefined)
    throw notInstalled(
      `the schema has a ${foreign.kind} ${foreign.name} that is not binraft's. Nothing was changed: rename it, or choose another schema`,
    );
  const rows: string[][] = [];
  for (const { kind, name, found, sql } of objects) {
    const isOutdated = name === 'once_forget' && outdatedLine.test(found?.['body']);
    if (isOutdated) await replaceProcedure(session, name, sql);
    else if (found === undefined) await session.query(sql);
    const state = isOutdated ? 'replaced' : 'unchanged';
    rows.push([kind, name, found === undefined ? 'created' : state]);
  }
  return rows;
}

/** Keeps the grants. The event needs them too, if its definer has no others. */
async function replaceProcedure(session: Connection, name: string, sql: string): Promise<void> {
  const grants = await grantsOn(session, name);
  try {
    await session.query(`DROP PROCEDURE ${name}`);
    await session.query(sql);
    for (const grant of grants) await session.query(wireText(Buffer.from(grant)));
  } catch (cause) {
    if (grants.length === 0) throw cause;
    throw notInstalled(
      `cannot replace ${name}: ${serverError(cause)}. Run this command again. Then restore the grants in that schema: ${grants.join('; ')}`,
      cause,
    );
  }
}

/** Leaves no key behind. */
async function tryKey(session: Connection): Promise<void> {
  const call = `CALL once('${randomUUID()}')`;
  await session.query('START TRANSACTION');
  await session.query(call);
  const refusal = await session.query(call).then(() => null, errorNumber);
  await session.query('ROLLBACK');
  if (refusal !== onceDone)
    throw notInstalled(
      'once() did not refuse a key that was used. Check that once_keys has its primary key, drop the procedure, and run this command again',
    );
}

async function cleanUpText(session: Connection): Promise<string> {
  const [[event]] = await session.query<RowDataPacket[]>(`
    SELECT EVENT_DEFINITION AS body, STATUS = 'ENABLED' AND @@event_scheduler = 'ON' AS runs
    FROM information_schema.EVENTS WHERE EVENT_SCHEMA = DATABASE() AND EVENT_NAME = 'once_clean_up'`);
  if (event?.['runs'] !== 1)
    return 'Keys are never deleted, because the event once_clean_up or the event scheduler is off.';
  const [, days] = /^CALL once_forget\((\d+)\)$/.exec(event['body']) ?? [];
  return days === undefined
    ? 'The event once_clean_up was changed by hand, and decides when keys are deleted.'
    : `Keys are deleted after ${days} days.`;
}

function notInstalled(message: string, cause?: unknown): OperationalError {
  return new OperationalError('ONCE_NOT_INSTALLED', message, { cause, retryable: false });
}
