import type { TableName } from '../../../formats/sql/table-sql.ts';

/** A schema with all that is in it, or one table. */
export interface WantedName {
  readonly schema: string;
  /** Null stands for the whole schema. */
  readonly name: string | null;
}

const word = '(?:`((?:[^`]|``)+)`|([^.`]+))';
const pattern = new RegExp(`^${word}(?:\\.${word})?$`, 'u');

/** Reads `shop`, `shop.orders` or `` `my.shop`.`orders` ``; null when it is none of these. */
export function parseWantedName(text: string): WantedName | null {
  const found = pattern.exec(text);
  if (found === null) return null;
  const [, quotedSchema, plainSchema, quotedName, plainName] = found;
  const schema = quotedSchema?.replaceAll('``', '`') ?? plainSchema;
  const name = quotedName?.replaceAll('``', '`') ?? plainName;
  return schema === undefined ? null : { schema, name: name ?? null };
}

/** An empty list matches every object. */
export function isWanted(wanted: readonly WantedName[], { schema, name }: TableName): boolean {
  return (
    wanted.length === 0 ||
    wanted.some((one) => one.schema === schema && (one.name ?? name) === name)
  );
}
