import { tableSql } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import { quotedAccount } from '../core/accounts.ts';
import { forClusterOnly, type RunSql } from './sql.ts';

// Scheduled events run on the side that takes the writes. They are named as `schema`.`event`.

const eventsSql =
  'SELECT event_schema AS owner, event_name AS name, definer AS account, status AS state FROM information_schema.events';

export async function enabledEvents(
  run: RunSql,
  schemas: readonly string[],
): Promise<readonly string[]> {
  return (await run(eventsSql))
    .filter(({ owner, state }) => state === 'ENABLED' && schemas.includes(String(owner)))
    .map(({ owner, name }) => tableSql({ schema: String(owner), name: String(name) }));
}

/** Skips events that no longer exist, or that have this state. */
export async function setEvents(
  run: RunSql,
  events: readonly string[],
  wanted: 'ENABLE' | 'DISABLE',
): Promise<void> {
  if (events.length === 0) return;
  for (const { owner, name, account, state } of await run(eventsSql)) {
    const event = tableSql({ schema: String(owner), name: String(name) });
    if (!events.includes(event) || state === `${wanted}D`) continue;
    // Without this clause, the current account would become the definer.
    await run(
      forClusterOnly(`ALTER DEFINER = ${quotedAccount(String(account))} EVENT ${event} ${wanted}`),
    );
  }
}
