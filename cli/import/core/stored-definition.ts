import {
  type SchemaObjectKind,
  schemaObjectKinds,
} from '../../../mysql-bridge/formats/sql/object-kinds.ts';
import type { Column, TableName } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import { SettingsTracker } from './dump-settings.ts';
import { bytesOfText, ParsedSql } from './parsed-sql.ts';
import { objectLabel } from './statement-target.ts';

/** In the order of their creation. */
export const definitionKinds: readonly (SchemaObjectKind | 'schema')[] = [
  'schema',
  ...schemaObjectKinds,
];

export interface StoredColumn extends Column {
  /** `COLUMN_TYPE`, as in `int(10) unsigned`. */
  readonly fullType: string;
  readonly isGenerated: boolean;
  /** True if the server prints the default inexactly, and has no other way to report it. */
  readonly isDefaultUnknown?: boolean;
}

/** An object as a server describes it. The name of a schema's own definition is empty. */
export interface StoredDefinition extends TableName {
  readonly kind: (typeof definitionKinds)[number];
  /** The result of SHOW CREATE, with one character for each byte; empty for a schema. */
  readonly sql: string;
  /** What the server stores beside the text, such as `sql_mode` and `collation`. */
  readonly properties: Readonly<Record<string, string>>;
}

export interface DetailedDefinition extends StoredDefinition {
  /** Like `sql`, with the column defaults that SHOW CREATE prints inexactly corrected. */
  readonly exactSql: string;
  /** The columns of a table or a view, or the parameters of a routine. */
  readonly columns: readonly StoredColumn[];
  /** The leading columns of the primary key that are indexed whole and in ascending order. */
  readonly primaryKey: readonly string[];
}

/** The session settings that a server stores with a view or a stored program. */
export const storedSettings = [
  'sql_mode',
  'time_zone',
  'character_set_client',
  'collation_connection',
] as const;

/** Under these settings, a server accepts every table and every row that another server has. */
export const permissiveSettingsSql = `SET NAMES utf8mb4, time_zone = '+00:00', unique_checks = 0,
  foreign_key_checks = 0, sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES'`;

export function labelOf({ kind, schema, name }: StoredDefinition): string {
  return objectLabel(kind, schema, name);
}

/** The statement that gives a session the settings under which the object was created. */
export function creationSettingsSql({ properties }: StoredDefinition): string {
  const stored = storedSettings.filter((name) => name in properties);
  return [permissiveSettingsSql, ...stored.map((name) => `${name} = '${properties[name]}'`)].join();
}

/** Reads a text of the object under the settings with which the object was created. */
export function parseDefinition(definition: StoredDefinition, text: string): ParsedSql {
  const tracker = new SettingsTracker();
  tracker.read(new ParsedSql(bytesOfText(creationSettingsSql(definition)), tracker.dialect));
  return new ParsedSql(bytesOfText(text), tracker.dialect);
}

/** A table's counter is part of its SHOW CREATE, and changes with its rows. */
export function withoutCounter(sql: string): string {
  return sql.replace(/^(\).*? ENGINE=\w+) AUTO_INCREMENT=\d+/m, '$1');
}

/** The label of an object that differs between two readings of one server; null if none does. */
export function firstChange(
  before: readonly StoredDefinition[],
  after: readonly StoredDefinition[],
): string | null {
  const textOf = (one: StoredDefinition): string =>
    JSON.stringify([labelOf(one), withoutCounter(one.sql), one.properties]);
  const changed = new Set(before.map(textOf)).symmetricDifference(new Set(after.map(textOf)));
  const first = changed.size > 0 && [...before, ...after].find((one) => changed.has(textOf(one)));
  return first ? labelOf(first) : null;
}
