import { scaledDeadline } from '../../../base/deadline.ts';
import type { SqlRow } from '../../../mysql-bridge/server/connection/sql-session.ts';
import { connectToCluster, type ImportTarget } from '../cluster-connection.ts';
import { OldServer, type OldServerAddress } from '../old-server.ts';
import { type MoveRecord, readMove } from './move-record.ts';
import { type RunSql, readValue } from './sql.ts';
import type { BothSides } from './way-back-channel.ts';

/** The only connections that may change a fence. They never reconnect. */
export interface TakenOver extends BothSides {
  readonly move: MoveRecord;
  close(): void;
}

const lockName = "'binraft cutover steps'";
const lockSeconds = Math.ceil(scaledDeadline(10_000) / 1000);

/**
 * A statement of an earlier attempt may still wait in a server, and its process may still run. So
 * its connections are ended before the phase is read. A source that cannot be reached fails only
 * the actions that need it.
 */
export async function takeOver(options: {
  readonly target: ImportTarget;
  readonly source: OldServerAddress | null;
  readonly lockWaitSeconds: number;
  readonly signal: AbortSignal;
}): Promise<TakenOver> {
  const { target, signal } = options;
  using resources = new DisposableStack();
  const exclusive = async (run: RunSql): Promise<RunSql> => {
    await run(
      `SET autocommit = 1, sql_mode = '', lock_wait_timeout = ${Math.ceil(options.lockWaitSeconds)}`,
    );
    const holder = await readValue(run, `SELECT IS_USED_LOCK(${lockName})`);
    signal.throwIfAborted();
    // The holder may have ended by itself, so only the lock says whether this has worked.
    if (holder !== null) await run(`KILL ${holder}`).catch(() => undefined);
    if ((await readValue(run, `SELECT GET_LOCK(${lockName}, ${lockSeconds})`)) === '1') return run;
    throw new Error(`the session ${holder} of an earlier cutover does not end`);
  };
  let source: RunSql;
  let uuid: string | null = null;
  try {
    if (options.source === null) throw new Error("this step needs the source's password");
    const server = resources.use(await OldServer.open(options.source));
    source = await exclusive((sql) => server.query(sql));
    uuid = await readValue(source, 'SELECT @@GLOBAL.server_uuid');
  } catch (thrown) {
    source = () => Promise.reject(thrown);
  }
  const connection = resources.adopt(await connectToCluster(target, 'text'), (one) =>
    one.destroy(),
  );
  const cluster = await exclusive(async (sql) => {
    const [rows] = await connection.query(sql);
    return Array.isArray(rows) ? (rows as SqlRow[]) : [];
  });
  const move = await readMove(cluster);
  if (move === null) throw new Error('the record of the move has been removed');
  if (uuid !== null && uuid !== move.details.uuid)
    source = () =>
      Promise.reject(new Error(`${move.source} is now another server than at the cutover`));
  signal.throwIfAborted();
  const kept = resources.move();
  return { source, cluster, move, close: () => kept.dispose() };
}
