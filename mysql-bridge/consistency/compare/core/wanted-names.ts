import type { WantedName } from '../../../formats/sql/table-names.ts';
import type { TableName } from '../../../formats/sql/table-sql.ts';

export type { WantedName };

/** An empty list matches every object. */
export function isWanted(wanted: readonly WantedName[], { schema, name }: TableName): boolean {
  return (
    wanted.length === 0 ||
    wanted.some((one) => one.schema === schema && (one.name ?? name) === name)
  );
}
