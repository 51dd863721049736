import { clusterSettings } from '../../../mysql-bridge/formats/protocol/cluster-settings.ts';
import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import type { Script } from '../own-statements.ts';
import { awaitReceipt, newTicket, storeAttribute } from './request-steps.ts';
import { type ScriptSteps, warningStatement } from './script-steps.ts';

/** One assignment of a `SET GLOBAL` to a cluster-wide setting. */
export interface SettingChange {
  readonly name: string;
  /** The value as the client wrote it, with one character for each byte. */
  readonly expression: string;
}

/**
 * Runs instead of `SET GLOBAL`: stores the values with a replicated statement, and waits until the
 * primary has applied them. See mysql-bridge/server-state/settings/DESIGN.md.
 */
export function* settingScript(changes: readonly SettingChange[], inTransaction: boolean): Script {
  if (inTransaction)
    return refusal(
      ErrorNumber.specificAccessDenied,
      'SET GLOBAL would commit the open transaction; end it first',
    );
  const settings: Record<string, string | null> = {};
  for (const { name, expression } of changes) {
    if (/^default$/i.test(expression)) {
      settings[name] = null;
      continue;
    }
    // A bare word, such as ON or SYSTEM, is its own value.
    const sql = /^[a-z_]+$/i.test(expression) ? `'${expression}'` : `(${expression}\n)`;
    const evaluated = yield `SELECT IFNULL(CAST(${sql} AS CHAR), 'NULL') LIMIT 1`;
    if (evaluated.error !== null) return evaluated;
    const value = yield* allowedValue(name, evaluated.rows[0]?.[0] ?? '');
    if (value === null)
      return refusal(
        ErrorNumber.wrongValueForVar,
        `${name} must be ${clusterSettings.get(name)?.allowed}`,
      );
    settings[name] = value;
  }

  const revision = yield* newTicket();
  const revisions = Object.fromEntries(changes.map(({ name }) => [name, revision]));
  const stored = yield* storeAttribute({ settings, revisions });
  if (stored.error === ErrorNumber.specificAccessDenied)
    return refusal(ErrorNumber.specificAccessDenied, 'only an administrator may use SET GLOBAL');
  if (stored.error !== null) return stored;
  if ((yield* awaitReceipt(revision)) === 'done') return 'DO 0';
  return warningStatement(
    'The setting is stored, but this server has not confirmed it; look for setting-refused in the log of the node',
  );
}

function* allowedValue(name: string, text: string): ScriptSteps<string | null> {
  const value = clusterSettings.get(name)?.parse(text) ?? null;
  if (value === null || name !== 'time_zone') return value;
  const { rows } = yield `SELECT CONVERT_TZ('2000-01-01', '+00:00', '${value}') IS NULL LIMIT 1`;
  return rows[0]?.[0] === '0' ? value : null;
}

/** A statement that fails with this error. MySQL allows 128 characters for its text. */
function refusal(number: number, text: string): string {
  return `SIGNAL SQLSTATE '42000' SET MYSQL_ERRNO = ${number}, MESSAGE_TEXT = 'PROXY_SETTING_REFUSED: ${text}'`;
}
