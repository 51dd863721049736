import { addAbortListener } from 'node:events';
import { messageOf } from '../../../base/errors.ts';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { findReadReplicas } from '../../cluster/read-replicas.ts';
import { type ChangeBatch, ChangeBatcher } from '../batcher.ts';
import { cursorText } from '../cursor.ts';
import { defaultFormat, hasStatementEvent } from '../envelope.ts';
import { ChangesError } from '../errors.ts';
import type { Images } from '../event-format.ts';
import { committedNow, type FollowedRange, followLog, type LogAccess } from '../follow-log.ts';
import { type NodeEndpoint, type NodePorts, NodeTurns } from '../node-turns.ts';
import { type CopiedTable, listTables } from './copied-table.ts';
import { expectCurrent, expectVerified, type ReplicaPorts } from './copy-replica.ts';
import { CopySession, type RawRow } from './copy-session.ts';
import { beginSnapshot } from './snapshot-point.ts';

export interface CopyAccess extends LogAccess {
  /** Ports that lead to the primary, with an account that may read all tables and sessions. */
  readonly primary: NodePorts;
  /** The replicas, which are read with the same account. Without them, the primary is read. */
  readonly replicas?: ReplicaPorts | undefined;
}

type CopyRequest = Pick<FollowedRange, 'tables' | 'eventBytesMax' | 'format'>;

/** A snapshot in which the definition of a chosen table cannot change until it is copied. */
interface OpenCopy extends Disposable {
  readonly session: CopySession;
  readonly tables: readonly CopiedTable[];
  /** The transactions that the snapshot holds. */
  readonly point: GtidSet;
}

/** The server that a copy reads. The checks reject if it cannot serve the copy. */
interface CopySource {
  readonly endpoint: NodeEndpoint;
  readonly beforeSnapshot?: (session: CopySession) => Promise<void>;
  readonly afterSnapshot?: () => Promise<void>;
}

const lockPollMs = 1000;
const tablesPerCommand = 100;

/**
 * Yields all rows of the chosen tables from one consistent snapshot, and returns its cursor.
 * Rejects with a ChangesError. A copy that has failed cannot be resumed.
 */
export async function* copyTables(
  request: CopyRequest,
  access: CopyAccess,
): AsyncGenerator<ChangeBatch, GtidSet> {
  const turns = new NodeTurns(access.primary, access);
  using copy =
    (await openOnReplica(request, access)) ??
    (await turns.untilDone((endpoint) => openCopy({ endpoint }, request, access)));
  const batcher = new ChangeBatcher(request.format, request.eventBytesMax);
  const origin = { gtid: null, timeMs: access.clock.wallMs() };
  let count = 0;
  try {
    for (const [position, { selectSql, describe, writeImage }] of copy.tables.entries()) {
      const events = request.format.forTable(await describe(copy.session));
      const writer = events('r', origin);
      for await (const rows of copy.session.rows(selectSql)) {
        for (const images = imagesOf(rows, writeImage); images.hasMore;) {
          count += writer.write(batcher.out, count, images);
          batcher.endEvent();
        }
        yield* batcher.takeReady();
      }
      await copy.session.query(`ROLLBACK TO SAVEPOINT ${savepointBefore(position)}`);
    }
  } catch (thrown) {
    if (!(thrown instanceof ChangesError && thrown.retryable)) throw thrown;
    const message = `the initial copy was interrupted: ${messageOf(thrown)}. Discard its rows, and start a new one`;
    throw new ChangesError('CHANGES_COPY_FAILED', message, thrown);
  }
  copy[Symbol.dispose]();
  batcher.commit(cursorText(copy.point));
  batcher.flush();
  yield* batcher.takeReady();
  return copy.point;
}

function imagesOf(rows: readonly RawRow[], writeImage: CopiedTable['writeImage']): Images {
  let at = 0;
  return {
    get hasMore(): boolean {
      return at < rows.length;
    },
    write: (out) => writeImage(out, rows[at++] ?? []),
  };
}

/** Null if no replica can serve the copy. If the request is wrong, the primary says why. */
async function openOnReplica(request: CopyRequest, access: CopyAccess): Promise<OpenCopy | null> {
  const { replicas, clock, signal, onLeave } = access;
  if (replicas === undefined) return null;
  const search = { status: replicas.status, isWanted: () => true, clock, signal };
  for (const replica of await findReadReplicas(search)) {
    const port = await replicas.portOf(replica);
    if (port === undefined) continue;
    const committed = await committedNow(access);
    const source: CopySource = {
      endpoint: port.endpoint,
      beforeSnapshot: (session) => expectCurrent(session, port, committed),
      afterSnapshot: () => expectVerified(replica.node, replicas, access),
    };
    try {
      return await openCopy(source, request, access);
    } catch (thrown) {
      signal.throwIfAborted();
      if (!(thrown instanceof ChangesError)) throw thrown;
      if (thrown.retryable) onLeave?.(replica.node, thrown.message);
    }
  }
  return null;
}

async function openCopy(
  { endpoint, beforeSnapshot, afterSnapshot }: CopySource,
  request: CopyRequest,
  access: CopyAccess,
): Promise<OpenCopy> {
  const { clock, primary, signal } = access;
  using stack = new DisposableStack();
  const session = stack.use(await CopySession.open(endpoint, primary.account, clock));
  stack.use(addAbortListener(signal, () => session[Symbol.dispose]()));
  const watcher = stack.use(await CopySession.open(endpoint, primary.account, clock));
  const [id = ''] = (await session.query('SELECT CONNECTION_ID()')).flat();
  void yieldToSchemaChanges({ session, watcher, id }, access);
  await beforeSnapshot?.(session);
  const point = await beginSnapshot(session, clock);
  await afterSnapshot?.();
  const tables = await listTables(session, request.tables);
  await lockDefinitions(session, tables);
  const [locked = ''] = (await session.query('SELECT @@GLOBAL.gtid_executed')).flat();
  // Only the default format has events for DDL.
  const format = defaultFormat(false);
  const range = { ...request, format, after: point, until: GtidSet.parse(locked) };
  // This also makes the nodes keep the log for a named consumer during its copy.
  for await (const { lines } of followLog(range, access)) {
    if (hasStatementEvent(lines))
      throw new ChangesError('CHANGES_UNAVAILABLE', 'a table was altered while the copy began');
  }
  const owned = stack.move();
  return { session, tables, point, [Symbol.dispose]: () => owned.dispose() };
}

/**
 * A table that a transaction has read keeps its definition until the transaction rolls back to an
 * earlier savepoint. The last table is locked first, so that each is released once it is copied.
 */
async function lockDefinitions(
  session: CopySession,
  tables: readonly CopiedTable[],
): Promise<void> {
  const statements = tables
    .map(
      ({ name }, position) =>
        `SAVEPOINT ${savepointBefore(position)}; SELECT 1 FROM ${name} LIMIT 0`,
    )
    .toReversed();
  for (let at = 0; at < statements.length; at += tablesPerCommand)
    await session.query(statements.slice(at, at + tablesPerCommand).join(';'));
}

function savepointBefore(tableIndex: number): string {
  return `before_table_${tableIndex}`;
}

/**
 * Ends the copy when a statement waits for one of its tables. Every query of that table would queue
 * behind the statement, for as long as the consumer takes. Never rejects.
 */
async function yieldToSchemaChanges(
  copy: { readonly session: CopySession; readonly watcher: CopySession; readonly id: string },
  { clock }: CopyAccess,
): Promise<void> {
  const sql = `SELECT CONCAT(OBJECT_SCHEMA, '.', OBJECT_NAME)
    FROM performance_schema.metadata_locks wanted
    JOIN performance_schema.metadata_locks held USING (OBJECT_TYPE, OBJECT_SCHEMA, OBJECT_NAME)
    JOIN performance_schema.threads holder ON holder.THREAD_ID = held.OWNER_THREAD_ID
    WHERE holder.PROCESSLIST_ID = ${Number(copy.id)} AND wanted.LOCK_STATUS = 'PENDING'
      AND wanted.LOCK_TYPE IN ('EXCLUSIVE', 'SHARED_NO_READ_WRITE') LIMIT 1`;
  let reason: string | undefined;
  while (reason === undefined) {
    await clock.delay(lockPollMs);
    reason = await copy.watcher
      .query(sql)
      .then(
        ([row]) => row && `it gave way to a statement that needs the table ${row[0]} for itself`,
        messageOf,
      );
  }
  copy.session.end(new ChangesError('CHANGES_UNAVAILABLE', reason));
}
