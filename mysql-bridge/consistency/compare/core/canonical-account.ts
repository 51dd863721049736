import { quoteName } from '../../../../base/quote-name.ts';
import { type CanonicalDefinition, parseGrant } from './definition-text.ts';

/**
 * The global privileges that an upgrade of MySQL, or a newer `GRANT ALL`, gives to the holders of
 * an older one. A server that created the account after its own upgrade does not have them.
 */
const addedByUpgrade: Readonly<Record<string, readonly string[]>> = {
  BINLOG_ADMIN: ['TRANSACTION_GTID_TAG'],
  CREATE: ['MANAGE_DATA_MASKING_POLICY'],
  'CREATE USER': ['CREATE ROLE', 'DROP ROLE', 'PASSWORDLESS_USER_ADMIN'],
  DROP: ['MANAGE_DATA_MASKING_POLICY'],
  RELOAD: ['FLUSH_PRIVILEGES'],
  SUPER: ['CREATE_SPATIAL_REFERENCE_SYSTEM', 'GROUP_REPLICATION_STREAM', 'TELEMETRY_LOG_ADMIN'],
  SYSTEM_USER: ['AUDIT_ABORT_EXEMPT', 'FIREWALL_EXEMPT', 'OPTIMIZE_LOCAL_TABLE'],
  SYSTEM_VARIABLES_ADMIN: ['AUTHENTICATION_POLICY_ADMIN', 'SENSITIVE_VARIABLES_OBSERVER'],
};
const replacedByUpgrade: Readonly<Record<string, readonly string[]>> = {
  SET_USER_ID: ['ALLOW_NONEXISTENT_DEFINER', 'SET_ANY_DEFINER'],
};

/** Early releases of MySQL 8.0 print some accounts as strings, and later ones as identifiers. */
const accountAsStrings = /(?<= (?:USER|ON|TO) )'((?:[^'\\]|\\.)*)'@'((?:[^'\\]|\\.)*)'/g;

/** `shown` has the lines of `SHOW CREATE USER` and `SHOW GRANTS`. */
export function canonicalAccount(shown: string): CanonicalDefinition {
  const lines = shown
    .replace(accountAsStrings, (_, user, host) => `${asIdentifier(user)}@${asIdentifier(host)}`)
    .split('\n');
  const global = lines.flatMap(globalPrivilegesOf);
  const others = lines.filter((line) => globalPrivilegesOf(line).length === 0);
  const textWithout = (isLeftOut: (name: string) => boolean): string => {
    const kept = global.filter(({ name }) => !isLeftOut(name)).map(({ name, rest }) => name + rest);
    return [...others, ...new Set(kept)].sort().join('\n');
  };
  const implied = global.flatMap(({ name }) => addedByUpgrade[name] ?? []);
  return {
    text: textWithout((name) => implied.includes(name)),
    // Dynamic privileges have an underscore in their names, and any release may add some.
    outline: textWithout((name) => /_| ROLE$/.test(name)),
    unprintable: [],
  };
}

function globalPrivilegesOf(
  line: string,
): readonly { readonly name: string; readonly rest: string }[] {
  const grant = parseGrant(line);
  if (grant?.verb !== 'GRANT' || !grant.rest.startsWith(' ON *.* ')) return [];
  return grant.items
    .flatMap((name) => replacedByUpgrade[name] ?? [name])
    .map((name) => ({ name, rest: grant.rest }));
}

function asIdentifier(escaped: string): string {
  return quoteName(escaped.replace(/\\(.)/g, '$1'));
}
