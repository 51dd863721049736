import { escape as quote } from 'mysql2';
import { ByteReader } from '../../../base/bytes.ts';
import { decodeEventHeader } from '../../../mysql-bridge/formats/binlog/event-header.ts';
import { StatusCode, statusValue } from '../../../mysql-bridge/formats/binlog/query-status.ts';
import { queryOf } from '../../../mysql-bridge/replication/replay/built-events.ts';
import {
  loggedSettingsOf,
  loggedZoneOf,
  valueModes,
} from '../../../mysql-bridge/replication/replay/settings/row-settings.ts';

// A replica takes its session settings from each QUERY event. A client needs SET statements.

const noForeignKeyChecks = 1 << 26;
/** The SQL modes that MySQL 8.0 has removed, such as NO_AUTO_CREATE_USER. */
const removedModes = 0x1003_ff00n;

/** The settings that can change what is stored for a row. Without a zone, UTC applies. */
export function rowSessionSql(variables: Uint8Array, zone: string | null): string {
  return `SET ${commonSettings(variables, zone ?? '+00:00', valueModes).join(', ')}`;
}

/** The settings of a DDL statement. `defaults` has those that the event may lack. */
export function ddlSessionSql(
  event: Buffer,
  defaults: { readonly zone: string; readonly hasExplicitDefaults: boolean },
): string {
  const variables = queryOf(event).statusVariables;
  const charsets = readerOf(variables, StatusCode.charsets);
  const steps = readerOf(variables, StatusCode.autoIncrement);
  const microseconds = String(readerOf(variables, StatusCode.microseconds)?.u24() ?? 0);
  const isExplicit = readerOf(variables, StatusCode.explicitDefaults)?.u8();
  return `SET ${[
    ...commonSettings(variables, loggedZoneOf(variables) ?? defaults.zone, ~removedModes),
    ...['character_set_client', 'collation_connection', 'collation_server'].map(
      (name) => `${name} = ${charsets?.u16() ?? 'DEFAULT'}`,
    ),
    `auto_increment_increment = ${steps?.u16() ?? 1}`,
    `auto_increment_offset = ${steps?.u16() ?? 1}`,
    `explicit_defaults_for_timestamp = ${isExplicit ?? Number(defaults.hasExplicitDefaults)}`,
    `timestamp = ${decodeEventHeader(event).timestamp}.${microseconds.padStart(6, '0')}`,
  ].join(', ')} /*!80400 , restrict_fk_on_non_standard_key = OFF */`;
}

function commonSettings(variables: Uint8Array, zone: string, modes: bigint): readonly string[] {
  const { sqlMode, locale } = loggedSettingsOf(variables, zone);
  const flags = readerOf(variables, StatusCode.flags)?.u32() ?? 0;
  return [
    `time_zone = ${quote(zone)}`,
    `sql_mode = ${sqlMode & modes}`,
    `lc_time_names = ${locale}`,
    `foreign_key_checks = ${Number((flags & noForeignKeyChecks) === 0)}`,
  ];
}

export function readerOf(variables: Uint8Array, code: number): ByteReader | null {
  const value = statusValue(variables, code);
  return value && new ByteReader(value);
}
