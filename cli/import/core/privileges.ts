import { quotedAccount } from './accounts.ts';

// Splits the lines of SHOW GRANTS into single privileges, so that two accounts can be compared.

export interface SinglePrivilege {
  /** `REVOKE` takes a global privilege away in one schema. */
  readonly verb: string;
  /** Such as `SELECT`, one column's `UPDATE (…)`, `GRANT OPTION`, or a role. */
  readonly what: string;
  /** The object as it is printed; empty for a role. */
  readonly on: string;
}

const text = '(?:`[^`]*`|[^`])*?';
const line = new RegExp(`^(GRANT|REVOKE) (${text})(?: ON (${text}))? (?:TO|FROM) (.*)$`, 's');
const ofRoutines = ['EXECUTE', 'ALTER ROUTINE'];
const ofTables =
  'SELECT,INSERT,UPDATE,DELETE,CREATE,DROP,REFERENCES,INDEX,ALTER,CREATE VIEW,SHOW VIEW,TRIGGER';
const ofSchemas = `${ofTables},CREATE TEMPORARY TABLES,LOCK TABLES,CREATE ROUTINE,EVENT,${ofRoutines}`;

export function privilegesOf(grants: readonly string[]): readonly SinglePrivilege[] {
  return grants.flatMap((grant) => {
    const [, verb = '', list = '', on = '', receiver = ''] = line.exec(grant) ?? [];
    const items = list.match(/(?:`[^`]*`|\((?:`[^`]*`|[^)`])*\)|[^,])+/g) ?? [];
    const option = receiver.endsWith(' WITH GRANT OPTION') ? ['GRANT OPTION'] : [];
    const all = [...items.flatMap((item) => partsOfItem(item.trim(), on)), ...option];
    return all.map((what) => ({ verb, what, on }));
  });
}

/** The `wanted` privileges that an account with the `held` ones lacks, also on a wider level. */
export function lackedPrivileges(
  wanted: readonly SinglePrivilege[],
  held: readonly SinglePrivilege[],
): readonly SinglePrivilege[] {
  const keys = new Set(held.map(({ verb, what, on }) => `${verb} ${what} ${on}`));
  return wanted.filter(({ verb, what, on }) => {
    const [schema] = /`(?:[^`]|``)*`(?=\.)/.exec(on) ?? [];
    const names = [what, what.replace(/ \(.*/s, '')];
    const levels = schema === undefined ? [on] : [on, `${schema}.*`, '*.*'];
    return !names.some((name) => levels.some((level) => keys.has(`${verb} ${name} ${level}`)));
  });
}

export function privilegeSql(
  verb: 'GRANT' | 'REVOKE',
  { what, on }: SinglePrivilege,
  account: string,
): string {
  const target = on === '' ? '' : ` ON ${on}`;
  return `${verb} ${what}${target} ${verb === 'GRANT' ? 'TO' : 'FROM'} ${quotedAccount(account)}`;
}

export function isOnRoutine({ on }: SinglePrivilege): boolean {
  return /^\w+ `/.test(on);
}

function partsOfItem(item: string, on: string): readonly string[] {
  if (item === 'USAGE') return [];
  if (item === 'ALL PRIVILEGES' && on !== '*.*') {
    if (on.endsWith('.*')) return ofSchemas.split(',');
    return on.startsWith('`') ? ofTables.split(',') : ofRoutines;
  }
  const [, name, columns] = /^(\w+) \((.*)\)$/s.exec(item) ?? [];
  const listed = columns?.match(/(?:`[^`]*`|[^,` ])+/g);
  return listed?.map((column) => `${name} (${column})`) ?? [item];
}
