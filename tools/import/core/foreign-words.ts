/**
 * Functions that a MySQL of today lacks (MySQL manual, "What Is New", removed features; MariaDB
 * manual, "Incompatibilities").
 */
const goneFunctions = [
  'area|asbinary|astext|aswkb|aswkt|buffer|centroid|contains|crosses|dimension|disjoint|distance',
  'decode|des_decrypt|des_encrypt|encode|encrypt|endpoint|envelope|equals|exteriorring',
  'geomcollfromtext|geometryfromtext|geometryn|geometrytype|geomfromtext|geomfromwkb|glength',
  'interiorringn|intersects|isclosed|isempty|issimple|json_append|linefromtext|linestringfromtext',
  'mlinefromtext|mpointfromtext|mpolyfromtext|numgeometries|numinteriorrings|numpoints|old_password',
  'overlaps|password|pointfromtext|pointn|polyfromtext|polygonfromtext|srid|startpoint|touches',
  // MariaDB's own.
  'add_months|column_create|column_get|json_compact|json_detailed|json_exists|json_loose|json_query',
  'lastval|median|nextval|percentile_cont|setval|sformat|spider_direct_sql|to_char|natural_sort_key',
];
const gone = new RegExp(`(?<![\\w.@])(${goneFunctions.join('|')})\\(`, 'gi');

/** Those that this code calls, in upper case; `code` has no texts and no quoted names. */
export function goneFunctionsIn(code: string): readonly string[] {
  return [...new Set([...code.matchAll(gone)].map(([, name = '']) => name.toUpperCase()))];
}

/** MariaDB's newer collations, and those without padding, have the nearest one in MySQL. */
export function knownCollations(code: string): string {
  return code
    .replaceAll(/\b(?:utf8mb4_)?uca1400\w*_as_cs\b/gi, 'utf8mb4_0900_as_cs')
    .replaceAll(/\b(?:utf8mb4_)?uca1400\w*_as_ci\b/gi, 'utf8mb4_0900_as_ci')
    .replaceAll(/\b(?:utf8mb4_)?uca1400\w*\b/gi, 'utf8mb4_0900_ai_ci')
    .replaceAll(/\butf8mb3_uca1400\w*\b/gi, 'utf8mb3_unicode_ci')
    .replaceAll(/\b(\w+_)nopad_(\w+)\b/gi, '$1$2');
}
