import type { LoggedSql } from './logged-sql.ts';
import {
  edited,
  isToken,
  type LoggedToken,
  loggedTokens,
  type TextEdit,
} from './statement-text.ts';

// Translates the dynamic privileges that the applier's version of MySQL does not have.

interface Privilege {
  /** The first version that has the privilege, and the first version that has lost it. */
  readonly since?: number;
  readonly until?: number;
  /** What stands for it in other versions. MySQL's own upgrade makes the same exchange. */
  readonly instead?: string;
}

const privileges: ReadonlyMap<string, Privilege> = new Map([
  ['set_user_id', { until: 80400, instead: 'SET_ANY_DEFINER, ALLOW_NONEXISTENT_DEFINER' }],
  ['set_any_definer', { since: 80200, instead: 'SET_USER_ID' }],
  ['allow_nonexistent_definer', { since: 80200 }],
  ['transaction_gtid_tag', { since: 80300 }],
  ['flush_privileges', { since: 80400 }],
  ['optimize_local_table', { since: 80400 }],
  ['create_spatial_reference_system', { since: 90200 }],
  ['manage_data_masking_policy', { since: 90700 }],
]);

export function translatePrivileges(statement: LoggedSql, applierVersion: number): LoggedSql {
  if (!/grant|revoke/i.test(statement.text)) return statement;
  const tokens = loggedTokens(statement);
  const onAt = tokens.findIndex((token) => isToken(token, 'on'));
  if (!isToken(tokens[0], 'grant', 'revoke') || onAt === -1) return statement;
  const listed = tokens.slice(1, onAt).filter((token) => token.depth === 0 && !isToken(token, ','));
  const edits = listed.flatMap((token) => {
    const privilege = privileges.get(token.text.toLowerCase()) ?? {};
    const { since = 0, until = Number.POSITIVE_INFINITY, instead = 'USAGE' } = privilege;
    return since <= applierVersion && applierVersion < until ? [] : [{ ...token, text: instead }];
  });
  const isNothingLeft = edits.filter(({ text }) => text === 'USAGE').length === listed.length;
  return edited(statement, isNothingLeft ? [...edits, ...withoutGrantOption(tokens)] : edits);
}

/** With USAGE alone, WITH GRANT OPTION would apply to all static privileges of the account. */
function withoutGrantOption(tokens: readonly LoggedToken[]): readonly TextEdit[] {
  const at = tokens.findIndex(
    (token, index) => isToken(token, 'with') && isToken(tokens[index + 1], 'grant'),
  );
  return at === -1 ? [] : tokens.slice(at, at + 3).map((token) => ({ ...token, text: '' }));
}
