import { scheduleOf } from '../../formats/sql/unrepeatable-ddl.ts';
import { textOf } from '../../server/control/server-facts.ts';
import { loggedZoneOf } from '../replay/settings/row-settings.ts';
import { type Inquiry, objection, type ReviewedStatement } from './reviewed-statement.ts';

// Settings of the session on which a statement depends, and which its event lacks.

/** The proxy refuses to change these. Each is listed with the tokens that make it matter. */
const unlogged: readonly (readonly [setting: string, token: RegExp])[] = [
  ['div_precision_increment', /^\/$/],
  ['default_week_format', /^week$/],
  ['innodb_ft_enable_stopword', /^fulltext$/],
  ['innodb_ft_user_stopword_table', /^fulltext$/],
];

/** An event keeps the time zone of its session, which MySQL 9 does not log if it was prepared. */
export function eventZoneInquiry({ list, status }: ReviewedStatement): Inquiry | null {
  const hasSchedule = list.kind === 'event' && scheduleOf(list) !== null;
  if (!hasSchedule || loggedZoneOf(status) !== null) return null;
  return async (primary) => ({ kind: 'zone', zone: await primary.setting('time_zone') });
}

/** Dynamic SQL in a stored program can change a setting, and use it before the proxy sees that. */
export function unloggedSettingInquiry({ list, tokens }: ReviewedStatement): Inquiry | null {
  if (!/^(?:create|alter)$/.test(list.word(0)) || !/^(?:table|index)$/.test(list.kind)) return null;
  const used = unlogged.filter(([, token]) => tokens.some(({ word }) => token.test(word)));
  if (used.length === 0) return null;
  return async (primary) => {
    for (const [name] of used) {
      const [global] = await primary.ask(
        `SELECT VARIABLE_VALUE AS value FROM performance_schema.global_variables
          WHERE VARIABLE_NAME = ?`,
        [name],
      );
      if ((await primary.setting(name)) === textOf(global, 'value')) continue;
      return objection({
        what: `DDL in a session that has changed ${name}`,
        reason: 'other nodes would run it with their own setting',
        instead: 'change the setting in node.yaml',
      });
    }
    return null;
  };
}
