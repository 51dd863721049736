import { addAbortListener } from 'node:events';
import { decodeEventHeader } from '../../../mysql-bridge/formats/binlog/event-header.ts';
import { EventType } from '../../../mysql-bridge/formats/binlog/event-types.ts';
import type { Gtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import type { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import {
  headBytesOf,
  TransactionBoundaries,
} from '../../../mysql-bridge/formats/binlog/transaction-boundary.ts';
import { readDdl } from '../../../mysql-bridge/formats/sql/ddl-objects.ts';
import { nameOf, type TableName } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import { readLoggedSql } from '../../../mysql-bridge/replication/replay/statements/logged-sql.ts';
import { BinlogEvents } from '../binlog-events.ts';
import { CopySession } from '../copy/copy-session.ts';
import { cursorText } from '../cursor.ts';
import { tokensOf } from '../decode/statements.ts';
import { ChangesError } from '../errors.ts';
import { closeOnAbort, committedNow, type LogAccess, openDump } from '../follow-log.ts';
import { type NodeEndpoint, type NodePorts, NodeTurns } from '../node-turns.ts';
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
  // A second connection under the consumer's name would end its stream.
  const unnamed = { ...access, name: '' };
  const known = { paths: new CascadePaths(keys), point: await committedNow(unnamed) };
  const doubts = await new NodeTurns(access.binlog, access).untilDone((endpoint) =>
    findDoubts(endpoint, { ...known, seen, choice }, unnamed),
  );
  return { ...known, doubts };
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

interface DoubtSearch extends Omit<KnownKeys, 'doubts'> {
  readonly seen: GtidSet;
  readonly choice: TableChoice;
}

async function findDoubts(
  endpoint: NodeEndpoint,
  search: DoubtSearch,
  access: LogAccess,
): Promise<KnownKeys['doubts']> {
  const doubts = new Map<string, Gtid>();
  await using client = await openDump(endpoint, access);
  using _closer = closeOnAbort(client, access.signal);
  const events = new BinlogEvents(client, search.seen, access.clock);
  for await (const { id, event } of statementsUntil(search, events))
    for (const name of doubtfulAfter(event, search))
      doubts.set(doubts.size < doubtsMax ? name : 'other tables', id);
  return doubts;
}

/** The statements in the log from the stream's position up to the point of the keys. */
async function* statementsUntil(
  { seen, point }: DoubtSearch,
  events: BinlogEvents,
): AsyncGenerator<{ readonly id: Gtid; readonly event: Buffer }> {
  const passed = seen.clone();
  const boundaries = new TransactionBoundaries();
  let id: Gtid | null = null;
  while (!point.isSubsetOf(passed)) {
    for (const event of await events.next()) {
      const header = decodeEventHeader(event);
      const boundary = boundaries.take(header, event.subarray(0, headBytesOf(header)));
      if (boundary.kind === 'begin') id = boundary.event.gtid;
      if (boundary.kind !== 'end' || id === null) continue;
      passed.add(id);
      if (header.type === EventType.query) yield { id, event };
    }
  }
}

/** The chosen tables to which a cascade may have led before this statement, and no longer does. */
function doubtfulAfter(event: Buffer, { paths, choice }: DoubtSearch): readonly string[] {
  if (!mayChangeKeys(event)) return [];
  const statement = readLoggedSql(event);
  const tokens = tokensOf(statement, choice);
  const { verb, kind, items = [] } = readDdl(tokens, choice.stored(statement.schema)) ?? {};
  const isKeyChange =
    verb === 'alter'
      ? keyChangingClause.test(tokens.map(({ word }) => word).join(' '))
      : verb === 'drop' || verb === 'rename';
  if (!isKeyChange || (kind !== 'table' && kind !== 'schema')) return [];
  const isChosen = ({ schema, name }: TableName): boolean =>
    name === '' ? choice.touches(schema) : choice.has(schema, name);
  return items
    .flatMap(({ objects }) => objects.map(({ schema, table }) => ({ schema, name: table })))
    .flatMap((table) => [table, ...paths.reachableFrom(table)])
    .filter(isChosen)
    .map(nameOf);
}
