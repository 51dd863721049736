import { escape as quote } from 'mysql2';
import type { ReadRight } from '../../consumers/consumer-access.ts';
import { readRights } from '../../consumers/read-rights.ts';
import { isWord } from '../../formats/sql/ddl-objects.ts';
import { textOf } from '../../server/control/server-facts.ts';
import { correctAccountStatement } from '../replay/statements/accounts.ts';
import type { LoggedSql } from '../replay/statements/logged-sql.ts';
import { edited, stringValue } from '../replay/statements/statement-text.ts';
import type { Primary } from './primary.ts';
import { type Inquiry, type ReviewedStatement, readSql } from './reviewed-statement.ts';

// MySQL logs a repeated GRANT like the first one. The change stream must tell them apart, because
// an account reads nothing from before its grant. So a statement for an account that may be a
// consumer gets a comment with the rights that it has really added.

/** What the text of an account statement says about the rights to read. */
export interface RightsStatement {
  /** `grants-roles` also stands for CREATE USER, which can give default and mandatory roles. */
  readonly kind: 'grants' | 'grants-roles' | 'revokes' | 'drops' | 'renames' | 'alters';
  /** They include the user of each account that it is about. Null: that may be any account. */
  readonly names: readonly string[] | null;
  /** From the leader's comment; null without one. `restricted` stands for a lifted restriction. */
  readonly added: readonly ReadRight[] | null;
}

interface AccountStatementHead extends Pick<RightsStatement, 'names'> {
  /** `grants-others` gives privileges that read no rows. */
  readonly kind: RightsStatement['kind'] | 'grants-others';
}

/** Readers of the log, also in version 0.7.0, recognise a statement by these first words. */
const firstWords = /^(?:\s*(?:GRANT|CREATE USER)\s)?/i;
const comment = /^\/\* binraft adds ([\w-]+) \*\//;
const statementCharactersMax = 16 * 1024;
const addedMax = 1000;
const otherKinds: ReadonlyMap<string, RightsStatement['kind']> = new Map([
  ['create', 'grants-roles'],
  ['drop', 'drops'],
  ['rename', 'renames'],
  ['alter', 'alters'],
]);

/** Null unless the statement can change who may read what. */
export function readRightsStatement(logged: LoggedSql): RightsStatement | null {
  const { kind, names = null } = readAccountStatement(logged) ?? {};
  if (kind === undefined || kind === 'grants-others') return null;
  return { kind, names, added: addedIn(logged.text) };
}

/** Null unless the statement is about accounts or their privileges. */
export function readAccountStatement(logged: LoggedSql): AccountStatementHead | null {
  if (!/grant|revoke|user|role/i.test(logged.text)) return null;
  const { sql, tokens, list } = readSql(correctAccountStatement(logged));
  const indexOf = (...words: readonly string[]): number =>
    tokens.findIndex((token) => token.depth === 0 && isWord(token, ...words));
  const kind = kindOf([list.word(0), list.word(1)], indexOf);
  if (kind === null) return null;
  const first = isWord(tokens[0], 'grant', 'revoke') ? indexOf('to', 'from') : 1;
  const rolesAt = indexOf('default');
  const named = tokens.slice(first + 1, rolesAt === -1 ? undefined : rolesAt);
  const names = named.flatMap(({ name, written }) =>
    /^['"]/.test(written) ? [name, stringValue(written, sql)] : name,
  );
  const isOwn = named.some((token) => isWord(token, 'current_user'));
  return { kind, names: isOwn ? null : [...new Set(names)] };
}

function kindOf(
  [verb, object]: readonly [string, string],
  indexOf: (...words: readonly string[]) => number,
): AccountStatementHead['kind'] | null {
  if (verb === 'revoke') return 'revokes';
  if (verb !== 'grant')
    return /^(?:user|role)$/.test(object) ? (otherKinds.get(verb) ?? null) : null;
  const onAt = indexOf('on');
  if (onAt === -1) return 'grants-roles';
  const selectAt = indexOf('select', 'all');
  return selectAt !== -1 && selectAt < onAt ? 'grants' : 'grants-others';
}

function encodedIn(text: string): string | undefined {
  return comment.exec(text.replace(firstWords, ''))?.[1];
}

function addedIn(text: string): RightsStatement['added'] {
  const encoded = encodedIn(text) ?? '';
  if (encoded === 'nothing') return [];
  try {
    const added: unknown = JSON.parse(Buffer.from(encoded, 'base64url').toString());
    return Array.isArray(added) && added.every(Array.isArray) ? (added as never) : null;
  } catch {
    return null;
  }
}

/** Adds its question to `other`, which may change the same text. It is not worth a failover. */
export function addedRightsInquiry(
  { sql }: ReviewedStatement,
  other: Inquiry | null,
): Inquiry | null {
  const { kind, names = null } =
    sql.text.length > statementCharactersMax ? {} : (readRightsStatement(sql) ?? {});
  if (kind !== 'grants' && kind !== 'grants-roles') return other;
  return async (primary) => {
    const finding = (await other?.(primary)) ?? null;
    const added = names && (await askAdded(primary, names).catch(() => null));
    // A client's own comment of this form must not count.
    if (added === null && encodedIn(sql.text) === undefined) return finding;
    const marked = finding?.kind === 'text' ? finding.sql : sql;
    const start = firstWords.exec(marked.text)?.[0].length ?? 0;
    const encoded = Buffer.from(JSON.stringify(added)).toString('base64url');
    const text = `/* binraft adds ${added?.length === 0 ? 'nothing' : encoded} */ `;
    return { kind: 'text', sql: edited(marked, [{ start, end: start, text }]) };
  };
}

/** Null if none of the accounts can be a consumer, or a role of one. */
async function askAdded(
  primary: Primary,
  names: readonly string[],
): Promise<readonly ReadRight[] | null> {
  const rows = await primary.askUncommitted(`SELECT User AS user, Host AS host,
      account_locked = 'N' AND ('Y' IN (Repl_client_priv, Repl_slave_priv)
        OR @@mandatory_roles <> '' OR User IN (SELECT TO_USER FROM mysql.role_edges))
      OR User IN (SELECT FROM_USER FROM mysql.role_edges)
      OR INSTR(CAST(@@mandatory_roles AS BINARY), CAST(User AS BINARY)) > 0 AS matters
    FROM mysql.user WHERE User IN (${quote([...names])})`);
  if (!rows.some((row) => Number(row['matters']) === 1)) return null;
  const holders = rows.map((row) => ({ user: textOf(row, 'user'), host: textOf(row, 'host') }));
  const after = await readRights((sql) => primary.askUncommitted(sql), holders);
  const before = await readRights((sql) => primary.ask(sql), holders);
  const added = [
    ...without(after, before).filter(([, , kind]) => kind !== 'restricted'),
    ...without(before, after).filter(([, , kind]) => kind === 'restricted'),
  ];
  return added.length > addedMax ? null : added;
}

function without(rights: readonly ReadRight[], others: readonly ReadRight[]): readonly ReadRight[] {
  const known = new Set(others.map((right) => JSON.stringify(right)));
  return rights.filter((right) => !known.has(JSON.stringify(right)));
}
