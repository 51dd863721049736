import { escape as quote } from 'mysql2';
import { scaledDeadline } from '../../base/deadline.ts';
import { messageOf } from '../../base/errors.ts';
import type { SqlConnection } from '../server/sql-connection.ts';

const statementTimeoutMs = scaledDeadline(5000);
/** A killed copy removes what it has written first. */
const endTimeoutMs = scaledDeadline(60_000);

/**
 * Has a server copy itself to `place`, which must not exist. When the signal aborts, the copy is
 * killed; it is over when the promise settles, unless the server is gone or hangs.
 */
export async function cloneServer(
  connect: () => SqlConnection,
  order: {
    readonly place: string;
    readonly mebibytesPerSecond: number;
    readonly deadlineMs: number;
    readonly signal: AbortSignal;
  },
): Promise<void> {
  const { place, mebibytesPerSecond, deadlineMs, signal } = order;
  signal.throwIfAborted();
  const copying = connect();
  const killing = connect();
  let killed: Promise<unknown> = Promise.resolve();
  const kill = (): void => {
    const { threadId } = copying;
    if (threadId === null) return;
    killed = killing
      .query(`KILL QUERY ${threadId}`, { timeoutMs: statementTimeoutMs })
      // It may have ended just then.
      .catch((thrown: unknown) => messageOf(thrown));
  };
  try {
    const options = { timeoutMs: statementTimeoutMs };
    const settings = [
      'clone_autotune_concurrency = OFF',
      'GLOBAL clone_max_concurrency = 1',
      `GLOBAL clone_max_data_bandwidth = ${mebibytesPerSecond}`,
    ];
    await Promise.all([killing.open(options), copying.open(options)]);
    await copying.query(`SET GLOBAL ${settings.join(', ')}`, options);
    signal.throwIfAborted();
    signal.addEventListener('abort', kill, { once: true });
    await copying.query(`CLONE LOCAL DATA DIRECTORY = ${quote(place)}`, {
      timeoutMs: deadlineMs + endTimeoutMs,
    });
    signal.throwIfAborted();
  } finally {
    signal.removeEventListener('abort', kill);
    await killed;
    copying.close();
    killing.close();
  }
}
