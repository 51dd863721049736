import { parsingSettings } from '../../../mysql-bridge/formats/sql/session-dependence.ts';
import type { Script } from '../own-statements.ts';
import { refuse } from './refusal.ts';
import { refusedAnswer, type ScriptSteps } from './script-steps.ts';
import type { Statement } from './statement.ts';

// MySQL parses a statement when it is prepared, but logs its text with the settings of its
// execution. If these have changed in between, a replica reads another statement.

const settings = `HEX(CONCAT_WS(' ', ${parsingSettings.map((name) => `@@${name}`).join(', ')}))`;

const changedRefusal = refuse('PROXY_NOT_REPLICATED', {
  what: 'DDL that was prepared under another SQL mode, character set, time zone or explicit_defaults_for_timestamp',
  reason: 'other nodes would read its text with the current settings',
  instead: 'prepare it again',
});

/** Whether the statement is logged as its text, and the settings can change what that means. */
export function dependsOnSettings(statement: Statement, sql: string): boolean {
  const verb = statement.word(0);
  if (statement.word(1) === 'temporary') return false;
  if (verb === 'create' || verb === 'alter') return true;
  return /^(?:drop|rename|truncate|grant|revoke)$/.test(verb) && /["\\\x80-\xff]/.test(sql);
}

/** Null if the server does not answer, as when the session is being killed. */
export function* readSettings(): ScriptSteps<string | null> {
  return (
    (yield `SELECT CAST(CONVERT(${settings} USING ascii) AS BINARY) LIMIT 1`).rows[0]?.[0] ?? null
  );
}

/** Goes on with the script of an execution only if the settings are those that were read. */
export function* underSettings(prepared: string | null, script: Script | null): Script {
  if (prepared === null || (yield* readSettings()) === prepared) return script && (yield* script);
  return refusedAnswer(changedRefusal);
}
