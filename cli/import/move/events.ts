import { escape as quote } from 'mysql2';
import { messageOf } from '../../../base/errors.ts';
import { tableSql } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import type { SqlRow } from '../../../mysql-bridge/server/connection/sql-session.ts';
import { quotedAccount } from '../core/accounts.ts';
import { forClusterOnly, type RunSql } from './sql.ts';

// Scheduled events run on the side that takes the writes. They are named as `schema`.`event`.

const eventColumns = `event_schema AS owner, event_name AS name, definer AS account, status AS state,
  character_set_client AS charset, collation_connection AS collation`;
const eventsSql = `SELECT ${eventColumns} FROM information_schema.events`;

/** `SIDE_DISABLED` finds the events that a replica has received, and therefore does not run. */
export async function listEvents(
  run: RunSql,
  schemas: readonly string[],
  wanted: 'ENABLED' | 'SIDE_DISABLED',
): Promise<readonly string[]> {
  return (await run(eventsSql))
    .filter(({ owner, state }) => String(state).endsWith(wanted) && schemas.includes(String(owner)))
    .map(nameOf);
}

/** Skips events that no longer exist, or that have this state. */
export async function setEvents(
  run: RunSql,
  events: readonly string[],
  wanted: 'ENABLE' | 'DISABLE',
): Promise<void> {
  if (events.length === 0) return;
  for (const event of await run(eventsSql))
    if (events.includes(nameOf(event)) && event['state'] !== `${wanted}D`)
      await alterEvent(run, event, wanted);
}

/**
 * The zone SYSTEM of an adopted event was that of the source's host, and is UTC in a cluster. This
 * gives such events that zone by its name, and keeps the moments at which they begin and end.
 */
export async function moveSystemEvents(run: RunSql, zone: string | null): Promise<void> {
  if (zone === null || zone === '+00:00') return;
  const moments = ['execute_at', 'starts', 'ends'].map(
    (name) => `QUOTE(CAST(CONVERT_TZ(${name}, '+00:00', ${quote(zone)}) AS DATETIME))`,
  );
  const events = await run(`SELECT ${eventColumns}, IF(execute_at IS NULL,
      CONCAT('EVERY ', interval_value, ' ', interval_field, ' STARTS ', ${moments[1]},
        IF(ends IS NULL, '', CONCAT(' ENDS ', ${moments[2]}))),
      CONCAT('AT ', ${moments[0]})) AS schedule
    FROM information_schema.events WHERE time_zone = 'SYSTEM'`);
  await run(`SET @own_zone = @@time_zone, time_zone = ${quote(zone)}`);
  try {
    for (const event of events)
      await alterEvent(run, event, `ON SCHEDULE ${event['schedule']}`).catch(unlessPast);
  } finally {
    await run('SET time_zone = @own_zone');
  }
}

/** Such an event never runs again, so its zone does not matter. */
function unlessPast(thrown: unknown): void {
  if (!/is in the past/.test(messageOf(thrown))) throw thrown;
}

/**
 * ALTER EVENT takes the definer and the character sets from its session, so those of the event are
 * set. The driver encodes in them.
 */
async function alterEvent(run: RunSql, event: SqlRow, clause: string): Promise<void> {
  const { account, charset, collation } = event;
  const definer = quotedAccount(String(account));
  await run(`SET character_set_client = ${charset}, collation_connection = ${collation}`);
  try {
    await run(forClusterOnly(`ALTER DEFINER = ${definer} EVENT ${nameOf(event)} ${clause}`));
  } finally {
    await run('SET NAMES utf8mb4');
  }
}

function nameOf({ owner, name }: SqlRow): string {
  return tableSql({ schema: String(owner), name: String(name) });
}
