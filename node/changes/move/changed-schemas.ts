import {
  cutoverComment,
  isMoved,
  type MovedSchemas,
} from '../../../mysql-bridge/consumers/way-back.ts';
import { EventType } from '../../../mysql-bridge/formats/binlog/event-types.ts';
import { readDdl } from '../../../mysql-bridge/formats/sql/ddl-objects.ts';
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
  if (typeOf(event) === EventType.tableMap) {
    const name = bodyOf(event).subarray(schemaLengthAt);
    return [name.toString('utf8', 1, 1 + name.readUInt8(0))];
  }
  if (typeOf(event) !== EventType.query) return [];
  const logged = readLoggedSql(event);
  if (logged.text === 'BEGIN' || logged.text.startsWith(cutoverComment)) return [];
  const names = new TableChoice([], isLowerCase);
  const tokens = tokensOf(correctCreateTable(correctStoredObject(logged), null), names);
  const items = readDdl(tokens, names.stored(logged.schema))?.items ?? [];
  return items.flatMap(({ objects }) => objects.map(({ schema }) => schema));
}
