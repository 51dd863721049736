import { addAbortListener } from 'node:events';
import { EventType } from '../../../mysql-bridge/formats/binlog/event-types.ts';
import type { Gtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import type { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { readDdl } from '../../../mysql-bridge/formats/sql/ddl-objects.ts';
import { nameOf, type TableName } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import { readLoggedSql } from '../../../mysql-bridge/replication/replay/statements/logged-sql.ts';
import { CopySession } from '../copy/copy-session.ts';
import { cursorText } from '../cursor.ts';
import { tokensOf } from '../decode/statements.ts';
import { ChangesError } from '../errors.ts';
import type { EventAhead } from '../event-ahead.ts';
import type { LogAccess } from '../follow-log.ts';
import { type NodeEndpoint, type NodePorts, NodeTurns } from '../node-turns.ts';
import { readAhead } from '../read-ahead.ts';
import type { TableChoice } from '../table-choice.ts';
import { CascadePaths, type CascadingKey } from './cascade-paths.ts';
import { type KnownKeys, mayChangeKeys } from './cascade-watch.ts';

// The log does not say which foreign keys a table had at a transaction. The primary knows those of
// today, and the log between the two shows whether one may have been removed.

const waitSeconds = 5;
const doubtsMax = 1000;

/** An account sees only the keys of its own tables, while INNODB_FOREIGN lists all or fails. */
const seesAllSql = `SELECT (SELECT COUNT(*) FROM information_schema.INNODB_FOREIGN)
  <= (SELECT COUNT(*) FROM information_schema.REFERENTIAL_CONSTRAINTS)`;

const keysSql = `SELECT k.TABLE_SCHEMA, k.TABLE_NAME, k.REFERENCED_TABLE_SCHEMA,
    k.REFERENCED_TABLE_NAME, r.DELETE_RULE, r.UPDATE_RULE, JSON_ARRAYAGG(k.COLUMN_NAME),
    JSON_ARRAYAGG(k.REFERENCED_COLUMN_NAME),
    MIN(IF(k.TABLE_SCHEMA = k.REFERENCED_TABLE_SCHEMA AND k.TABLE_NAME = k.REFERENCED_TABLE_NAME,
      EXISTS (SELECT 1 FROM information_schema.STATISTICS s WHERE NOT s.NON_UNIQUE
        AND (s.TABLE_SCHEMA, s.TABLE_NAME, s.COLUMN_NAME)
          = (k.TABLE_SCHEMA, k.TABLE_NAME, k.REFERENCED_COLUMN_NAME)), 0))
  FROM information_schema.REFERENTIAL_CONSTRAINTS r
  JOIN information_schema.KEY_COLUMN_USAGE k USING (CONSTRAINT_SCHEMA, CONSTRAINT_NAME, TABLE_NAME)
  WHERE k.REFERENCED_TABLE_NAME IS NOT NULL
    AND (r.DELETE_RULE IN ('CASCADE', 'SET NULL') OR r.UPDATE_RULE IN ('CASCADE', 'SET NULL'))
  GROUP BY 1, 2, 3, 4, 5, 6, CONSTRAINT_NAME`;

/** Clauses of ALTER TABLE after which a key is gone, or names other tables or columns. */
const keyChangingClause = /\b(?:drop (?:foreign|constraint)|rename(?! index| key)|change)\b/;

/** The keys for the transactions after `seen`. Rejects with a ChangesError. */
export async function readKeys(
  seen: GtidSet,
  choice: TableChoice,
  access: LogAccess & { readonly primary: NodePorts | null },
): Promise<KnownKeys | 'unreadable'> {
  const { primary } = access;
  if (primary === null) return 'unreadable';
  const keys = await new NodeTurns(primary, access).untilDone((endpoint) =>
    askPrimary(endpoint, seen, { ...access, primary }),
  );
  if (keys === null) return 'unreadable';
  const paths = new CascadePaths(keys);
  const { reader, point } = await readAhead(seen, () => new KeyChanges(paths, choice), access);
  return { paths, point, doubts: reader.doubts, births: reader.births };
}

/** Null if the account cannot see all keys. */
async function askPrimary(
  endpoint: NodeEndpoint,
  seen: GtidSet,
  { primary, clock, signal }: LogAccess & { readonly primary: NodePorts },
): Promise<readonly CascadingKey[] | null> {
  try {
    using session = await CopySession.open(endpoint, primary.account, clock);
    using _closer = addAbortListener(signal, () => session[Symbol.dispose]());
    // The stream can show a statement before the primary has finished it.
    const waitSql = `SELECT WAIT_FOR_EXECUTED_GTID_SET('${cursorText(seen)}', ${waitSeconds})`;
    const [isLate, seesAll] = (await session.query(`${waitSql}; ${seesAllSql}`)).flat();
    if (isLate !== '0') throw new ChangesError('CHANGES_UNAVAILABLE', 'the primary is behind');
    return seesAll === '1' ? (await session.query(keysSql)).map(keyOf) : null;
  } catch (thrown) {
    if (thrown instanceof ChangesError && !thrown.retryable) return null;
    throw thrown;
  }
}

function keyOf(row: readonly string[]): CascadingKey {
  const [schema = '', name = '', parentSchema = '', parentName = '', ...details] = row;
  const [deleteRule, updateRule, columns = '', parentColumns = '', isOwnUnique] = details;
  const setsNull = deleteRule === 'SET NULL' ? 'updates' : 'nothing';
  return {
    child: { schema, name },
    parent: { schema: parentSchema, name: parentName },
    columns: JSON.parse(columns.toLowerCase()),
    parentColumns: JSON.parse(parentColumns.toLowerCase()),
    refersToOwnUniqueKey: isOwnUnique === '1',
    onDelete: deleteRule === 'CASCADE' ? 'deletes' : setsNull,
    followsUpdates: updateRule === 'CASCADE' || updateRule === 'SET NULL',
  };
}

/** Finds the statements before which the keys of chosen tables were other than they are now. */
class KeyChanges {
  readonly doubts = new Map<string, Gtid>();
  readonly births = new Map<string, Gtid>();
  readonly #paths: CascadePaths;
  readonly #choice: TableChoice;

  constructor(paths: CascadePaths, choice: TableChoice) {
    this.#paths = paths;
    this.#choice = choice;
  }

  take({ id, event, type, isLast }: EventAhead): void {
    if (type !== EventType.query || !isLast || !mayChangeKeys(event)) return;
    const statement = readLoggedSql(event);
    const tokens = tokensOf(statement, this.#choice);
    const ddl = readDdl(tokens, this.#choice.stored(statement.schema));
    if (ddl?.kind !== 'table' && ddl?.kind !== 'schema') return;
    const tables = ddl.items.flatMap(({ objects }) =>
      objects.map(({ schema, table }) => ({ schema, name: table })),
    );
    const words = tokens.map(({ word }) => word).join(' ');
    if (/^create table (?!if not exists)/.test(words) && this.births.size < doubtsMax)
      for (const name of this.#chosen(tables)) this.births.set(name, id);
    const isKeyChange =
      ddl.verb === 'alter' ? keyChangingClause.test(words) : /^(?:drop|rename)$/.test(ddl.verb);
    if (!isKeyChange) return;
    // A cascade may have led to these tables before the statement, and no longer does.
    const reached = tables.flatMap((table) => [table, ...this.#paths.reachableFrom(table)]);
    for (const name of this.#chosen(reached))
      this.doubts.set(this.doubts.size < doubtsMax ? name : 'other tables', id);
  }

  #chosen(tables: readonly TableName[]): readonly string[] {
    const choice = this.#choice;
    return tables
      .filter(({ schema, name }) =>
        name === '' ? choice.touches(schema) : choice.has(schema, name),
      )
      .map(nameOf);
  }
}
