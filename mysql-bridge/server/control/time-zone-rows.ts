/** Statements that fill MySQL's empty tables of time zones. */
export interface TimeZoneRows {
  readonly zones: number;
  readonly statements: readonly string[];
}

/** These directories repeat the same zones with other rules for leap seconds. */
const copies = /^(?:posix|right)\//;
const name = /^INSERT INTO time_zone_name .* VALUES \('([\w/+-]+)', @time_zone_id\);$/;
const transition = /^[ ,]\(@time_zone_id, (-?\d+, \d+)\)$/;
const transitionType = /^[ ,]\(@time_zone_id, (\d+, -?\d+, [01], '[\w+-]*')\)$/;

/**
 * Merges the thousands of small statements that `mysql_tzinfo_to_sql` prints into a few large ones.
 * Lines that are not rows of a zone are left out.
 */
export function timeZoneRows(printed: string): TimeZoneRows {
  const names: string[] = [];
  const transitions: string[] = [];
  const types: string[] = [];
  const add = (rows: string[], pattern: RegExp, line: string): void => {
    const [, values] = pattern.exec(line) ?? [];
    if (values !== undefined) rows.push(`(${names.length}, ${values})`);
  };
  let isWanted = false;
  for (const line of printed.split('\n')) {
    if (line.startsWith('INSERT INTO time_zone_name ')) {
      const [, zone = ''] = name.exec(line) ?? [];
      isWanted = zone !== '' && !copies.test(zone);
      if (isWanted) names.push(zone);
    } else if (isWanted && line[1] === '(') {
      add(transitions, transition, line);
      add(types, transitionType, line);
    }
  }
  if (names.length === 0) return { zones: 0, statements: [] };
  const insert = (table: string, columns: string, rows: readonly string[]): string =>
    `INSERT INTO mysql.${table} (${columns}) VALUES ${rows.join(',')}`;
  const numbered = names.map((zone, at) => `('${zone}', ${at + 1})`);
  return {
    zones: names.length,
    statements: [
      insert(
        'time_zone',
        'Time_zone_id, Use_leap_seconds',
        names.map((_, at) => `(${at + 1}, 'N')`),
      ),
      insert('time_zone_name', 'Name, Time_zone_id', numbered),
      insert(
        'time_zone_transition_type',
        'Time_zone_id, Transition_type_id, Offset, Is_DST, Abbreviation',
        types,
      ),
      insert(
        'time_zone_transition',
        'Time_zone_id, Transition_time, Transition_type_id',
        transitions,
      ),
    ],
  };
}
