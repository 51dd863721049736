import { tableSql } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import { quotedAccount } from '../core/accounts.ts';
import { forClusterOnly, type RunSql } from './sql.ts';

// Scheduled events run on the side that takes the writes. They are named as `schema`.`event`.

const eventsSql = `SELECT event_schema AS owner, event_name AS name, definer AS account, status AS state,
  character_set_client AS charset, collation_connection AS collation FROM information_schema.events`;

/** `SIDE_DISABLED` finds the events that a replica has received, and therefore does not run. */
export async function listEvents(
  run: RunSql,
  schemas: readonly string[],
  wanted: 'ENABLED' | 'SIDE_DISABLED',
): Promise<readonly string[]> {
  return (await run(eventsSql))
    .filter(({ owner, state }) => String(state).endsWith(wanted) && schemas.includes(String(owner)))
    .map(({ owner, name }) => tableSql({ schema: String(owner), name: String(name) }));
}

/**
 * Skips events that no longer exist, or that have this state. ALTER EVENT takes the definer and the
 * character sets from its session, so those of the event are set. The driver encodes in them.
 */
export async function setEvents(
  run: RunSql,
  events: readonly string[],
  wanted: 'ENABLE' | 'DISABLE',
): Promise<void> {
  if (events.length === 0) return;
  for (const { owner, name, account, state, charset, collation } of await run(eventsSql)) {
    const event = tableSql({ schema: String(owner), name: String(name) });
    if (!events.includes(event) || state === `${wanted}D`) continue;
    await run(`SET character_set_client = ${charset}, collation_connection = ${collation}`);
    try {
      await run(
        forClusterOnly(
          `ALTER DEFINER = ${quotedAccount(String(account))} EVENT ${event} ${wanted}`,
        ),
      );
    } finally {
      await run('SET NAMES utf8mb4');
    }
  }
}
