import { quoteName } from '../../../base/quote-name.ts';
import type { SqlRow } from '../../server/connection/sql-session.ts';
import { textOf } from '../../server/control/server-facts.ts';
import type { Primary } from './primary.ts';

// MySQL does not say which scheduled event a thread runs. It is taken to be the one that has
// started last, among those that can reach such a statement.

const workerSql = `SELECT 1 FROM performance_schema.threads
  WHERE PROCESSLIST_ID = ? AND NAME = 'thread/sql/event_worker'`;
const eventsSql = `SELECT EVENT_SCHEMA AS s, EVENT_NAME AS name, EVENT_DEFINITION AS body
  FROM information_schema.EVENTS
  WHERE STATUS = 'ENABLED' AND EVENT_TYPE = 'RECURRING' AND LAST_EXECUTED IS NOT NULL
  ORDER BY CONVERT_TZ(LAST_EXECUTED, TIME_ZONE, '+00:00') DESC`;
const proceduresSql = `SELECT ROUTINE_NAME AS name, ROUTINE_DEFINITION AS body
  FROM information_schema.ROUTINES WHERE ROUTINE_TYPE = 'PROCEDURE'`;

/** What a program must contain to have run a statement. */
export interface StatementSigns {
  readonly connectionId: number;
  /** The first word of the statement. */
  readonly verb: string;
  /** The name of the object that it is about. */
  readonly object: string;
}

/** The quoted name of the recurring event that has run the statement; null if none has. */
export async function findRunningEvent(
  primary: Primary,
  { connectionId, verb, object }: StatementSigns,
): Promise<string | null> {
  if ((await primary.ask(workerSql, [connectionId])).length === 0) return null;
  const procedures = await primary.ask(proceduresSql);
  const event = (await primary.ask(eventsSql)).find((row) => {
    const text = reachableText(lowerOf(row, 'body'), procedures);
    const isStatic = text.includes(verb) && text.includes(object.toLowerCase());
    return isStatic || /\bexecute/.test(text);
  });
  return event ? quotedEventName(textOf(event, 's'), textOf(event, 'name')) : null;
}

export function quotedEventName(schema: string, name: string): string {
  return `${quoteName(schema)}.${quoteName(name)}`;
}

/** A body together with those of all procedures that it names, at any depth. */
function reachableText(body: string, procedures: readonly SqlRow[]): string {
  const isNamed = (row: SqlRow): boolean => body.includes(lowerOf(row, 'name'));
  const called = procedures.filter(isNamed).map((row) => lowerOf(row, 'body'));
  if (called.length === 0) return body;
  const others = procedures.filter((row) => !isNamed(row));
  return `${body}\n${reachableText(called.join('\n'), others)}`;
}

function lowerOf(row: SqlRow, column: string): string {
  return textOf(row, column).toLowerCase();
}
