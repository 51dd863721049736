import type { TableName } from '../../formats/sql/table-sql.ts';
import type { CheckDifference } from '../compare/check-report.ts';
import type { NamedObject } from '../compare/compare-protocol.ts';
import { mentionTest } from '../compare/core/mentions.ts';
import { mayLookDifferent } from './statement-causes.ts';
import type { StatementRun } from './statement-log.ts';

/** A table shows the settings in which it differs from its schema, and is gone with that schema. */
const schemaWords = ['alter database', 'alter schema', 'drop database', 'drop schema'];
/** A foreign key follows its parent, a trigger its table, and a table its tablespace. */
const renamingWords = ['rename', 'alter change'];

/**
 * Whether these statements may have changed the object back and forth, so that it can look
 * different on equal servers, even twice in a row. Null stands for unknown statements.
 */
export function mayHaveChanged(runs: readonly StatementRun[] | null, object: NamedObject): boolean {
  if (runs === null || mayLookDifferent(runs, object.name)) return true;
  const { kind, dependencies } = object;
  if (kind === 'account' || kind === 'rows') return false;
  return runs.some(({ scope }) => {
    const names = mentionTest(scope.definitions);
    const changesSchemas = schemaWords.some(names);
    // A view cannot be shown in the same way while something that it reads is gone.
    const changesOthers = kind === 'view' || renamingWords.some(names);
    const isChanged = ({ schema, name }: TableName): boolean =>
      (changesSchemas && schema !== '' && names(schema)) ||
      (changesOthers && name !== '' && names(`${schema}.${name}`));
    return dependencies?.some(isChanged) ?? (changesSchemas || changesOthers);
  });
}

export function objectOf({ kind, name, what, dependencies }: CheckDifference): NamedObject {
  return { kind: what === 'definition' ? kind : 'rows', name, dependencies };
}
