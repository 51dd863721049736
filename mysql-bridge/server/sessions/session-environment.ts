import { escape as quote } from 'mysql2';
import { anyProgram, type SessionEnvironment } from '../../formats/protocol/holdings.ts';
import { variableNamesIn } from '../../formats/protocol/variable-names.ts';
import type { SqlRow } from '../connection/sql-session.ts';
import { textOf } from '../control/server-facts.ts';
import { readsPreviousRowCount } from './previous-row-count.ts';

/**
 * At most this many stored programs are read. If a session has a user variable that only an unread
 * program names, a switchover ends the session instead of moving it.
 */
const programsMax = 2000;
const namesMax = 1000;

const defaultsSql = `
  SELECT VARIABLE_NAME AS name, COALESCE(server.VARIABLE_VALUE, own.VARIABLE_VALUE, '') AS value
  FROM performance_schema.session_variables AS own
  LEFT JOIN performance_schema.global_variables AS server USING (VARIABLE_NAME)
  WHERE server.VARIABLE_NAME IS NULL OR VARIABLE_NAME IN (
    SELECT VARIABLE_NAME FROM performance_schema.variables_by_thread
    WHERE THREAD_ID = PS_CURRENT_THREAD_ID())`;

const programsWhere = (condition: string): string => `
  SELECT DISTINCT name, body FROM (
    SELECT CONVERT(ROUTINE_NAME USING utf8mb4) AS name, ROUTINE_DEFINITION AS body
      FROM information_schema.ROUTINES
    UNION ALL SELECT CONVERT(EVENT_OBJECT_TABLE USING utf8mb4), ACTION_STATEMENT
      FROM information_schema.TRIGGERS
    UNION ALL SELECT CONVERT(TABLE_NAME USING utf8mb4), VIEW_DEFINITION
      FROM information_schema.VIEWS WHERE TABLE_SCHEMA <> 'sys') AS programs
  WHERE ${condition} LIMIT ${programsMax}`;

/** Reads what a switchover must know about a server to read the state of its sessions. */
export async function readEnvironment(
  query: (sql: string) => Promise<readonly SqlRow[]>,
): Promise<SessionEnvironment> {
  const defaults = await query(defaultsSql);
  const programs = await query(programsWhere("body LIKE '%@%'"));
  const counting = await query(programsWhere("LOWER(body) LIKE '%row_count%'"));
  const backward = counting.filter((row) => readsPreviousRowCount(textOf(row, 'body')));
  const login = await query('SELECT @@GLOBAL.init_connect AS body');
  return {
    defaults: new Map(defaults.map((row) => [textOf(row, 'name'), textOf(row, 'value')])),
    programVariables: variablesOf([...login, ...programs]),
    backwardPrograms:
      counting.length < programsMax ? await withCallers(backward, query) : [anyProgram],
  };
}

/** The names of these programs, and of all that mention one of them, directly or not. */
async function withCallers(
  programs: readonly SqlRow[],
  query: (sql: string) => Promise<readonly SqlRow[]>,
): Promise<readonly string[]> {
  const names = new Set<string>();
  for (let found = programs; found.length > 0;) {
    const added = found.map((row) => textOf(row, 'name'));
    for (const name of added) names.add(name);
    // A quote in a name is doubled where the name is quoted.
    const mentions = added.map(
      (name) => `INSTR(LOWER(body), ${quote(name.toLowerCase().replace(/[`"].*/s, ''))})`,
    );
    const callers = await query(programsWhere(mentions.join(' OR ')));
    if (names.size + callers.length >= programsMax) return [anyProgram];
    found = callers.filter((row) => !names.has(textOf(row, 'name')));
  }
  return [...names];
}

function variablesOf(programs: readonly SqlRow[]): readonly string[] {
  const names = programs.flatMap((row) => variableNamesIn(textOf(row, 'body'), 'anywhere'));
  return [...new Set(names)].slice(0, namesMax);
}
