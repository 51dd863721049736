import type { Clock } from '../../../base/clock.ts';
import type { ReadableLog } from '../../replication/ledger/log-reader.ts';
import type { NamedObject } from '../compare/compare-protocol.ts';
import { isEmptyMentions, mentionTest } from '../compare/core/mentions.ts';
import { mayLookDifferent } from './statement-causes.ts';
import { StatementLog, type StatementRun } from './statement-log.ts';

/**
 * The objects whose definitions the committed statements after a log index may have changed back
 * and forth. Equal servers can show different definitions of them, even twice in a row.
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
  // A view cannot be shown in the same way while something that it reads is gone.
  if (kind === 'view') return true;
  // A foreign key follows its renamed parent table or column, and a trigger follows its table.
  const mayRename =
    !isEmptyMentions(scope.renames) || mentionTest(scope.definitions)('alter table change');
  return mayRename && (kind === 'table' || kind === 'trigger');
}
