import { quoteName } from '../../../base/quote-name.ts';
import { isLike } from '../../../mysql-bridge/formats/protocol/account-hosts.ts';
import { grantedAs } from '../../../mysql-bridge/formats/protocol/privilege-substitutes.ts';
import { routineKinds } from '../../../mysql-bridge/formats/sql/object-kinds.ts';

// Turns the lines of a source's SHOW GRANTS into statements that the cluster accepts.

export interface GrantTargets {
  /** The global privileges that may be granted, in upper case. */
  readonly grantable: ReadonlySet<string>;
  /** The schemas that patterns stand for. Absent if the source's grants have no patterns. */
  readonly patternSchemas?: readonly string[] | undefined;
  /** The labels of the tables, views and routines that the cluster will have, in lower case. */
  readonly objects?: ReadonlySet<string>;
}

export interface ChangedGrant {
  readonly statements: readonly string[];
  /** What the account does not get. */
  readonly note?: string;
}

const quotedName = '`(?:[^`]|``)*`';
const onSchema = new RegExp(`^GRANT (.*?) ON (${quotedName})\\.\\* (TO .*)$`, 'is');
const onObject = new RegExp(
  `^GRANT (.*?) ON (?:(${routineKinds.join('|')}) )?(${quotedName})\\.(${quotedName}) (TO .*)$`,
  'is',
);
const everyPrivilege = /^ALL(?: PRIVILEGES)?$/i;
/** How many withheld privileges a note names. */
const namedMax = 4;
const readsMysql = /^(?:SELECT|LOCK TABLES|SHOW VIEW|EVENT)\b/i;

/** `grants` are all lines of one account. */
export function changeGrants(
  grants: readonly string[],
  targets: GrantTargets,
): readonly ChangedGrant[] {
  const patterns = grants.flatMap((grant) => onSchema.exec(grant)?.[2] ?? []).map(unquoted);
  return grants.map((grant) => {
    if (/^GRANT PROXY /i.test(grant)) return { statements: [], note: 'GRANT PROXY is left out' };
    // MariaDB repeats the password, the TLS requirements and the limits here.
    const plain = grant
      .replace(/ IDENTIFIED (?:BY PASSWORD|VIA|WITH) .*?(?= WITH GRANT| REQUIRE|$)/i, '')
      .replace(/ REQUIRE .*?(?= WITH GRANT|$)/i, '')
      .replace(/(?: WITH)?(?: MAX_\w+ [\d.]+)+$/, '');
    return (
      globalGrant(plain, targets) ??
      schemaGrant(plain, patterns, targets) ??
      objectGrant(plain, targets) ?? { statements: [plain] }
    );
  });
}

function globalGrant(grant: string, { grantable }: GrantTargets): ChangedGrant | null {
  const [, list, receiver] = /^GRANT (.*) ON \*\.\* (TO .*)$/is.exec(grant) ?? [];
  if (list === undefined) return null;
  const wanted = list
    .toUpperCase()
    .split(/,\s*/)
    .filter((name) => name !== 'USAGE')
    .flatMap((name) => (grantable.has(name) ? name : grantedAs(name)));
  const given = everyPrivilege.test(list)
    ? [...grantable]
    : wanted.filter((name) => grantable.has(name));
  const statements = given.length === 0 ? [] : [`GRANT ${given.join(', ')} ON *.* ${receiver}`];
  const withheld = wanted.filter((name) => !given.includes(name));
  if (withheld.length === 0) return { statements };
  const more = withheld.length > namedMax ? ` and ${withheld.length - namedMax} more` : '';
  return {
    statements,
    note: `gets only the global privileges that the cluster's administrator has, and so lacks ${withheld.slice(0, namedMax).join(', ')}${more}`,
  };
}

/** MySQL applies only the most specific of an account's patterns that match a schema. */
function schemaGrant(
  grant: string,
  patterns: readonly string[],
  { patternSchemas }: GrantTargets,
): ChangedGrant | null {
  const [, list = '', written, receiver = ''] = onSchema.exec(grant) ?? [];
  if (written === undefined) return null;
  const pattern = unquoted(written);
  if (pattern === 'mysql') return mysqlGrant(list, `${written}.* ${receiver}`);
  if (patternSchemas === undefined) return { statements: [grant] };
  const ordered = patterns.toSorted((left, right) => specificity(right) - specificity(left));
  const literal = /(?<!\\)%/.test(pattern) ? [] : [pattern.replaceAll(/\\(.)/gs, '$1')];
  const schemas = [...new Set([...literal, ...patternSchemas])].filter(
    (schema) => isLike(schema, pattern) && ordered.find((one) => isLike(schema, one)) === pattern,
  );
  const statements = schemas.map((schema) => `GRANT ${list} ON ${quoteName(schema)}.* ${receiver}`);
  if (literal.length > 0 && schemas.every((schema) => literal.includes(schema)))
    return { statements };
  return {
    statements,
    note: `the pattern ${written} becomes a grant on each imported schema that it matches; grant on later schemas by name`,
  };
}

/** A name without wildcards comes first, and then the pattern whose first wildcard comes latest. */
function specificity(pattern: string): number {
  const at = pattern.search(/(?<!\\)[%_]/);
  if (at === -1) return Number.MAX_SAFE_INTEGER;
  return pattern === '%' ? -1 : 2 * at + Number(!pattern.includes('%'));
}

function objectGrant(grant: string, { objects }: GrantTargets): ChangedGrant | null {
  const [, list = '', routine, schema, name = '', receiver] = onObject.exec(grant) ?? [];
  if (schema === undefined) return null;
  const shown = `${unquoted(schema)}.${unquoted(name)}`;
  const kinds = routine === undefined ? ['table', 'view'] : [routine];
  const exists = kinds.some((kind) => objects?.has(`${kind} ${shown}`.toLowerCase()) ?? true);
  if (unquoted(schema) === 'mysql' && exists)
    return mysqlGrant(list, `${schema}.${name} ${receiver}`);
  // MySQL accepts a grant on a missing table if it allows creating that table.
  const mayCreate =
    routine === undefined &&
    unquoted(schema) !== 'mysql' &&
    /(?:^|, )(?:CREATE|ALL PRIVILEGES)(?:,|$)/.test(list);
  if (exists || mayCreate) return { statements: [grant] };
  return {
    statements: [],
    note: `the grant on ${shown} is left out, because the cluster will not have that object`,
  };
}

function mysqlGrant(list: string, target: string): ChangedGrant {
  const wanted = list.split(/,\s*(?![^(]*\))/);
  const given = everyPrivilege.test(list)
    ? ['SELECT']
    : wanted.filter((one) => readsMysql.test(one));
  const statements = given.length === 0 ? [] : [`GRANT ${given.join(', ')} ON ${target}`];
  if (wanted.every((one) => given.includes(one))) return { statements };
  return { statements, note: 'its privileges to change the schema mysql are left out' };
}

function unquoted(name: string): string {
  return name.slice(1, -1).replaceAll('``', '`');
}
