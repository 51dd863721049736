import {
  cutoverComment,
  isMoved,
  type MovedSchemas,
} from '../../../mysql-bridge/consumers/way-back.ts';
import { EventType } from '../../../mysql-bridge/formats/binlog/event-types.ts';
import { type DdlStatement, readDdl } from '../../../mysql-bridge/formats/sql/ddl-objects.ts';
import type { TableName } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import { bodyOf, typeOf } from '../../../mysql-bridge/replication/replay/built-events.ts';
import { readLoggedSql } from '../../../mysql-bridge/replication/replay/statements/logged-sql.ts';
import { correctStoredObject } from '../../../mysql-bridge/replication/replay/statements/stored-objects.ts';
import { correctCreateTable } from '../../../mysql-bridge/replication/replay/statements/tables.ts';
import { tokensOf } from '../decode/statements.ts';
import { TableChoice } from '../table-choice.ts';

/** In a table map, the length of the schema's name follows the table id and the flags. */
const schemaLengthAt = 8;

/**
 * The first of these schemas that a table map names, or that a DDL statement changes. It is null
 * for other events, and for the cutover's own statements.
 */
export function changedSchema(event: Buffer, schemas: MovedSchemas): string | null {
  return schemasOf(event, schemas).find((name) => isMoved(name, schemas)) ?? null;
}

function schemasOf(event: Buffer, { isLowerCase }: MovedSchemas): readonly string[] {
  if (typeOf(event) === EventType.tableMap) return [mappedTable(event).schema];
  const items = loggedDdl(event, isLowerCase)?.items ?? [];
  return items.flatMap(({ objects }) => objects.map(({ schema }) => schema));
}

/** The table of a table map. Each name has its length in front, and a zero byte behind. */
export function mappedTable(event: Buffer): TableName {
  const names = bodyOf(event).subarray(schemaLengthAt);
  const [schema, name] = [0, names.readUInt8(0) + 2].map((at) =>
    names.toString('utf8', at + 1, at + 1 + names.readUInt8(at)),
  );
  return { schema: schema ?? '', name: name ?? '' };
}

/** Null for other events, and for the cutover's own statements. */
export function loggedDdl(event: Buffer, isLowerCase: boolean): DdlStatement | null {
  if (typeOf(event) !== EventType.query) return null;
  const logged = readLoggedSql(event);
  if (logged.text === 'BEGIN' || logged.text.startsWith(cutoverComment)) return null;
  const names = new TableChoice([], isLowerCase);
  const tokens = tokensOf(correctCreateTable(correctStoredObject(logged), null), names);
  return readDdl(tokens, names.stored(logged.schema));
}
