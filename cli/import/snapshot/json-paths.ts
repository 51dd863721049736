import { quoteName } from '../../../base/quote-name.ts';
import { ambiguousPaths } from '../../../mysql-bridge/formats/rows/exact-json.ts';
import { textSql } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import type { SnapshotSession } from './snapshot-session.ts';

// MySQL 5.7 lacks JSON_TABLE, with which `exact-json.ts` lists the types within a document. So the
// documents are read once to find the paths whose type matters, and the server is asked for those.

/** Each path costs one lookup in each row. */
const jsonPathsMax = 1000;

export interface JsonPaths {
  readonly paths: readonly string[];
  /** False if some were left out. Values at those paths get the type that their text implies. */
  readonly isComplete: boolean;
  /** An expression for the types at these paths, separated by commas. */
  readonly typesSql: string;
}

/** `rows` is the SQL that follows FROM. */
export async function findJsonPaths(
  session: SnapshotSession,
  name: string,
  rows: string,
): Promise<JsonPaths> {
  const column = quoteName(name);
  // A date or a binary value would lose more than a number, so its path takes precedence.
  const [strings, numbers] = [new Set<string>(), new Set<string>()];
  for await (const [document] of session.stream(`SELECT ${column} AS v FROM ${rows}`)) {
    for (const { path, isNumber } of ambiguousPaths(currentJsonText(document))) {
      const found = isNumber ? numbers : strings;
      if (found.size <= jsonPathsMax) found.add(path);
    }
  }
  const all = [...strings.union(numbers)];
  // MySQL 5.7 has no path for an empty key.
  const paths = all.filter((path) => !path.includes('.""')).slice(0, jsonPathsMax);
  const types = paths.map(
    (path) => `IFNULL(JSON_TYPE(JSON_EXTRACT(${column}, ${textSql(path)})), '')`,
  );
  const typesSql = `CONCAT_WS(',', ${[...types, "''"].join(', ')})`;
  return { paths, isComplete: paths.length === all.length, typesSql };
}

/** MySQL 5.7 prints one control character without the escape that JSON requires. */
export function currentJsonText(document: Buffer | null | undefined): string {
  return String(document ?? null).replaceAll('\x1f', '\\u001f');
}
