import type { Clock } from '../../../base/clock.ts';
import type { ReadableLog } from '../../replication/ledger/log-reader.ts';
import type { NamedObject } from '../compare/compare-protocol.ts';
import { mentionTest } from '../compare/core/mentions.ts';
import { mayLookDifferent } from './statement-causes.ts';
import { StatementLog, type StatementRun } from './statement-log.ts';

/**
 * A foreign key follows its renamed parent table or column, and a trigger follows its table. A
 * table shows the name of its tablespace, and settings in which it differs from its schema.
 */
const indirectWords = ['rename', 'alter change', 'alter database', 'alter schema', 'tablespace'];

/**
 * The objects that the committed statements after a log index may have changed back and forth.
 * They can look different on equal servers, even twice in a row.
 */
export async function changedObjects(
  parts: { readonly log: ReadableLog; readonly clock: Clock },
  request: { readonly after: number; readonly objects: readonly NamedObject[] },
): Promise<readonly NamedObject[]> {
  // Rows that were written before that index change an account only once, at the next flush.
  const statements = new StatementLog(parts, request.after, { ignoresEarlierRows: true });
  await statements.readUpTo(parts.log.status.commitIndex);
  const { runs } = statements;
  return request.objects.filter(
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
