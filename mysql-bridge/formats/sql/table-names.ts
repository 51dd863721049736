// Reads the names of schemas and tables that a user gives to a command, as the server reads them.

/** A schema with all that is in it, or one table. */
export interface WantedName {
  readonly schema: string;
  /** Null stands for the whole schema. */
  readonly name: string | null;
}

const word = '(?:`((?:[^`]|``)+)`|([^.`]+))';
const pattern = new RegExp(`^${word}(?:\\.${word})?$`, 'u');

/**
 * Reads `shop`, `shop.orders` or `` `my.shop`.`orders` ``; null when it is none of these. Pass the
 * result through `storedTable` before you compare it with names from a server or its log.
 */
export function parseWantedName(text: string): WantedName | null {
  const found = pattern.exec(text);
  if (found === null) return null;
  const [, quotedSchema, plainSchema, quotedName, plainName] = found;
  const schema = quotedSchema?.replaceAll('``', '`') ?? plainSchema;
  const name = quotedName?.replaceAll('``', '`') ?? plainName;
  return schema === undefined ? null : { schema, name: name ?? null };
}

/**
 * The name of a schema or table as a server stores it, which is how its catalog and its row events
 * spell it. `isLowerCase`: the server has `lower_case_table_names`.
 */
export function storedName(name: string, isLowerCase: boolean): string {
  if (!isLowerCase) return name;
  // MySQL converts each character by itself, and into one character.
  return name.replaceAll(/./gsu, (character) => character.toLowerCase().charAt(0));
}

/** `storedName` for both parts of a name. */
export function storedTable<Name extends WantedName>(table: Name, isLowerCase: boolean): Name {
  const schema = storedName(table.schema, isLowerCase);
  return { ...table, schema, name: table.name && storedName(table.name, isLowerCase) };
}
