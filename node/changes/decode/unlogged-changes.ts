import { nameOf } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import { decisionIn } from '../../../mysql-bridge/replication/replay/decisions/decision.ts';
import { keptTablesIn } from '../../../mysql-bridge/replication/replay/decisions/kept-data.ts';
import type { MissingChange } from '../missing-changes.ts';
import type { TableChoice } from '../table-choice.ts';
import type { SchemaChange } from './statements.ts';

// The statements after which no format can tell a consumer what its tables hold.

const advice = 'Start with a new initial copy';

export function broughtRows({ objects }: SchemaChange): MissingChange {
  const names = new Set(objects.map(({ schema, table }) => nameOf({ schema, name: table })));
  const problem = `${[...names].join(', ')} has got the rows of a table that is not in the stream`;
  return { code: 'CHANGES_ROWS_REMOVED', problem, advice };
}

/** Null unless the statement says that an operator has made chosen tables differ from the log. */
export function repairIn(statement: string, choice: TableChoice): MissingChange | null {
  if (!statement.startsWith('FLUSH ')) return null;
  const problem = problemOf(statement, choice);
  return problem === null ? null : { code: 'CHANGES_ROWS_REMOVED', problem, advice };
}

function problemOf(statement: string, choice: TableChoice): string | null {
  const decision = decisionIn(statement);
  if (decision !== null)
    return `\`binraft replay\` has replaced or skipped the transaction ${decision.gtid}, of which the stream has only the original`;
  const kept = keptTablesIn(statement) ?? [];
  const names =
    kept === 'all'
      ? ['any table']
      : kept.filter(({ schema, name }) => choice.has(schema, name)).map(nameOf);
  if (names.length === 0) return null;
  return `\`binraft repair --keep\` has kept rows of ${names.join(', ')} that may differ from the events`;
}
