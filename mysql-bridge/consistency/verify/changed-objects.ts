import type { NamedObject } from '../compare/compare-protocol.ts';
import { mentionTest } from '../compare/core/mentions.ts';
import { mayLookDifferent } from './statement-causes.ts';
import type { StatementRun } from './statement-log.ts';

/**
 * A foreign key follows its renamed parent table or column, and a trigger follows its table. A
 * table shows the name of its tablespace, and settings in which it differs from its schema.
 */
const indirectWords = ['rename', 'alter change', 'alter database', 'alter schema', 'tablespace'];

/**
 * The objects that these statements may have changed back and forth, so that they can look
 * different on equal servers, even twice in a row. Null stands for unknown statements.
 */
export function changedObjects(
  runs: readonly StatementRun[] | null,
  objects: readonly NamedObject[],
): readonly NamedObject[] {
  if (runs === null) return objects;
  return objects.filter(
    ({ kind, name }) =>
      mayLookDifferent(runs, name) || runs.some((run) => mayChangeUnnamed(run, kind)),
  );
}

/** Some definitions show the names or the state of other objects. */
function mayChangeUnnamed({ scope }: StatementRun, kind: NamedObject['kind']): boolean {
  if (kind === 'account' || kind === 'rows') return false;
  // A view cannot be shown in the same way while something that it reads is gone.
  return kind === 'view' || indirectWords.some(mentionTest(scope.definitions));
}
