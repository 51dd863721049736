import { type Assignment, assignmentsOf } from './assignments.ts';
import { convertedEngines } from './engine-rewrites.ts';
import { gtidTracking, gtidTrackingRewrites } from './gtid-tracking.ts';
import { refuse } from './refusal.ts';
import { warningStatement } from './script-steps.ts';
import { isSameValue } from './session-settings.ts';
import { assignmentRefusal, globalRefusal, ignoredTrustChange } from './setting-rules.ts';
import type { Statement } from './statement.ts';
import { type Rewrite, replacing } from './text-edits.ts';

/** An assignment that changes nothing and needs no privilege. */
export const noChange = 'sql_quote_show_create = @@sql_quote_show_create';

const threadIdRefusal = refuse('PROXY_SETTING_REFUSED', {
  what: 'SET pseudo_thread_id in a string or in a command above 16 KiB',
  reason: "after a failover, the commits of a session are found in the log by the connection's id",
  instead: 'leave it out, or send it by itself',
});

/** Returns the token replacements for a SET statement. */
export function settingRewrites(statement: Statement): readonly Rewrite[] {
  const trust = ignoredTrustChange(statement);
  if (trust === null) return assignmentsOf(statement).flatMap((one) => inSession(one, statement));
  const whole = { first: 0, last: statement.tokens.length - 1 };
  if (isSameValue(trust.value ?? '', 'on')) return replacing(whole, 'DO 0');
  const warning = `${trust.name} stays ON: binraft replicates rows, so every function is safe`;
  return replacing(whole, warningStatement(warning), globalRefusal(trust));
}

function inSession(assignment: Assignment, statement: Statement): readonly Rewrite[] {
  const { globalScope, name, nameAt, value, valueAt } = assignment;
  if (globalScope !== '') return [];
  const whole = { first: nameAt, last: valueAt.last };
  // mysqlbinlog sets it, to keep the temporary tables of the source's sessions apart.
  if (name === 'pseudo_thread_id') return replacing(whole, noChange, threadIdRefusal);
  if (name === gtidTracking) return gtidTrackingRewrites(assignment);
  // The node cannot see which value was set, and would have all data compared.
  if (name === 'sql_log_bin' && value !== 'on' && value !== 'default')
    return replacing(whole, noChange);
  if (/^default_(?:tmp_)?storage_engine$/.test(name) && convertedEngines.test(value ?? ''))
    return replacing(valueAt, 'InnoDB');
  // The statement runs only if `unchanged-script.ts` finds that the value equals the default.
  return assignmentRefusal(assignment, statement) === null ? [] : replacing(valueAt, 'DEFAULT');
}
