import { expect, test } from 'vitest';
import { timeZoneRows } from '../../../../mysql-bridge/server/control/time-zone-rows.ts';

function zone(name: string, transitions: string, types: string): string {
  return `INSERT INTO time_zone (Use_leap_seconds) VALUES ('N');
SET @time_zone_id= LAST_INSERT_ID();
INSERT INTO time_zone_name (Name, Time_zone_id) VALUES ('${name}', @time_zone_id);
INSERT INTO time_zone_transition (Time_zone_id, Transition_time, Transition_type_id) VALUES
 ${transitions}
;
INSERT INTO time_zone_transition_type (Time_zone_id, Transition_type_id, Offset, Is_DST, Abbreviation) VALUES
 ${types}
;
`;
}

test('the time zones become four statements, without duplicate zones and other lines', () => {
  const moments = '(@time_zone_id, -9, 1)\n,(@time_zone_id, 7, 0)';
  const utc = "(@time_zone_id, 0, 0, 0, 'UTC')";
  const printed = [
    'TRUNCATE TABLE time_zone;\n',
    zone('Etc/GMT+1', moments, "(@time_zone_id, 0, -3600, 0, '-01')"),
    zone('posix/UTC', moments, utc),
    zone("x', 1); DROP", moments, utc),
    zone('UTC', '(@time_zone_id, 5, 0)', utc),
  ].join('');
  expect(timeZoneRows(printed)).toMatchInlineSnapshot(`
    {
      "statements": [
        "INSERT INTO mysql.time_zone (Time_zone_id, Use_leap_seconds) VALUES (1, 'N'),(2, 'N')",
        "INSERT INTO mysql.time_zone_name (Name, Time_zone_id) VALUES ('Etc/GMT+1', 1),('UTC', 2)",
        "INSERT INTO mysql.time_zone_transition_type (Time_zone_id, Transition_type_id, Offset, Is_DST, Abbreviation) VALUES (1, 0, -3600, 0, '-01'),(2, 0, 0, 0, 'UTC')",
        "INSERT INTO mysql.time_zone_transition (Time_zone_id, Transition_time, Transition_type_id) VALUES (1, -9, 1),(1, 7, 0),(2, 5, 0)",
      ],
      "zones": 2,
    }
  `);
  expect(timeZoneRows('')).toEqual({ zones: 0, statements: [] });
});
