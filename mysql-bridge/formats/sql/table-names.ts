// Reads the names of schemas and tables that a user gives to a command, as the server reads them.

/** A schema with all that is in it, or one table. */
export interface WantedName {
  readonly schema: string;
  /** Null stands for the whole schema. */
  readonly name: string | null;
}

const word = '(?:`((?:[^`]|``)+)`|([^.`]+))';
const pattern = new RegExp(`^${word}(?:\\.${word})?$`, 'u');
/** MySQL knows only the capitals of Unicode 3.0, which are those in these ranges. */
const convertible =
  /[A-\u021e\u0222-\u0232\u0386-\u03ab\u03da-\u03ee\u0400-\u0480\u048c-\u04be\u04c1\u04c3\u04c7\u04cb\u04d0-\u04f4\u04f8\u0531-\u0556\u1e00-\u1e94\u1ea0-\u1ef8\u1f08-\u212b\u2160-\u216f\u24b6-\u24cf\uff21-\uff3a]/g;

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
  return name.replaceAll(convertible, (character) => character.toLowerCase().charAt(0));
}

/** `storedName` for both parts of a name. */
export function storedTable<Name extends WantedName>(table: Name, isLowerCase: boolean): Name {
  const schema = storedName(table.schema, isLowerCase);
  return { ...table, schema, name: table.name && storedName(table.name, isLowerCase) };
}
