import type { ParsedSql } from './parsed-sql.ts';

// What older MySQL versions and MariaDB write, and a current MySQL does not accept.

/** MySQL manual, "What Is New", removed features; MariaDB manual, "Incompatibilities". */
const missingFunctions = [
  'area|asbinary|astext|aswkb|aswkt|buffer|centroid|contains|crosses|dimension|disjoint|distance',
  'decode|des_decrypt|des_encrypt|encode|encrypt|endpoint|envelope|equals|exteriorring',
  'geomcollfromtext|geometryfromtext|geometryn|geometrytype|geomfromtext|geomfromwkb|glength',
  'interiorringn|intersects|isclosed|isempty|issimple|json_append|linefromtext|linestringfromtext',
  'mlinefromtext|mpointfromtext|mpolyfromtext|numgeometries|numinteriorrings|numpoints|old_password',
  'overlaps|password|pointfromtext|pointn|polyfromtext|polygonfromtext|srid|startpoint|touches',
];
const ofMariaDb = [
  'add_months|column_create|column_get|json_compact|json_detailed|json_exists|json_loose|json_query',
  'lastval|median|nextval|percentile_cont|setval|sformat|spider_direct_sql|to_char|natural_sort_key',
];
const missingFunction = new RegExp(`^(?:${[...missingFunctions, ...ofMariaDb].join('|')})$`);
const mariaDbFunction = new RegExp(`^(?:${ofMariaDb.join('|')})$`);
/** After these words, a name with a parenthesis does not call a built-in function. */
const namingWords =
  /^(?:call|exists|function|index|insert|into|key|procedure|references|table|view)$/;
/** MySQL refuses a mode that it does not know (error 1231). */
const missingModes =
  /^(?:DB2|EMPTY_STRING_IS_NULL|IGNORE_BAD_TABLE_OPTIONS|MAXDB|MSSQL|MYSQL323|MYSQL40|NO_AUTO_CREATE_USER|NO_FIELD_OPTIONS|NO_KEY_OPTIONS|NO_TABLE_OPTIONS|ORACLE|POSTGRESQL|SIMULTANEOUS_ASSIGNMENT|TIME_ROUND_FRACTIONAL)$/i;

/** The functions that this statement calls and MySQL does not have, in lower case. */
export function missingFunctionsIn(sql: ParsedSql): readonly string[] {
  return functionsCalledIn(sql).filter((name) => missingFunction.test(name));
}

/** Whether a server of this `VERSION()` has built in one of the functions that MySQL lacks now. */
export function wasBuiltIn(name: string, version: string): boolean {
  if (/mariadb|^1[01]\./i.test(version)) return true;
  return version.startsWith('5.') && !mariaDbFunction.test(name);
}

/** The words that this statement uses like built-in functions, in lower case. */
export function functionsCalledIn(sql: ParsedSql): readonly string[] {
  const found = new Set<string>();
  for (let at = 1; at < sql.length; at += 1) {
    const isCall = sql.mark(at + 1) === '(' && sql.isAttached(at + 1);
    if (!isCall || sql.mark(at - 1) === '.' || namingWords.test(sql.word(at - 1))) continue;
    found.add(sql.word(at));
  }
  return [...found];
}

/** Replaces MariaDB's collations after each COLLATE. Returns true if there was one. */
export function replaceCollations(sql: ParsedSql): boolean {
  let isChanged = false;
  for (let at = 0; at < sql.length; at += 1) {
    if (sql.word(at) !== 'collate') continue;
    if (replaceCollationAt(sql, at + (sql.mark(at + 1) === '=' ? 2 : 1))) isChanged = true;
  }
  return isChanged;
}

export function replaceCollationAt(sql: ParsedSql, at: number): boolean {
  const written = sql.name(at).toLowerCase();
  const nearest = nearestCollation(written);
  if (nearest !== written) sql.replace(at, nearest);
  return nearest !== written;
}

export function nearestCollation(name: string): string {
  const match = /^(?:([a-z\d]+)_)?(?:uca|general)1400\w*?(_as_c[is])?$/.exec(name);
  if (match === null) return name.replace('_nopad_', '_');
  const [, characterSet = 'utf8mb4', sensitivity = '_ai_ci'] = match;
  return characterSet === 'utf8mb4' ? `utf8mb4_0900${sensitivity}` : `${characterSet}_unicode_ci`;
}

export function isMissingMode(mode: string): boolean {
  return missingModes.test(mode.trim());
}

/** Removes the modes that MySQL does not have from the value of `sql_mode` at this index. */
export function removeMissingModes(sql: ParsedSql, at: number): void {
  const modes = sql.name(at).split(',');
  const kept = modes.filter((mode) => !isMissingMode(mode));
  if (kept.length < modes.length) sql.replace(at, `'${kept.join(',')}'`);
}
