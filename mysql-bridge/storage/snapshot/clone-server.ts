import { escape as quote } from 'mysql2';
import { after, type Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf } from '../../../base/errors.ts';
import { whileProgressing } from '../../../base/progress-deadline.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';

const statementTimeoutMs = scaledDeadline(5000);
/** A killed copy removes what it has written first. */
const endTimeoutMs = scaledDeadline(60_000);
/** At its end a clone syncs all its files, and reports no progress meanwhile. */
const stallMs = 10 * 60_000;
/** The longest time that a timer can take. The deadline of a clone follows its progress instead. */
const noTimeoutMs = 2 ** 31 - 1;

export interface CloneOptions {
  /** The directory to create. It must not exist. */
  readonly destination: string;
  readonly mebibytesPerSecond: number;
  readonly onProgress: (bytes: number) => void;
  readonly signal: AbortSignal;
  readonly clock: Clock;
}

/**
 * Runs `CLONE LOCAL`. Aborting the signal kills the statement. The copy has stopped when the
 * promise settles, unless the server is gone or hangs.
 */
export async function cloneServer(
  connect: () => SqlConnection,
  options: CloneOptions,
): Promise<void> {
  const { destination, clock } = options;
  options.signal.throwIfAborted();
  const stalled = new AbortController();
  const signal = AbortSignal.any([options.signal, stalled.signal]);
  const [copying, watching] = [connect(), connect()];
  const quick = { timeoutMs: statementTimeoutMs };
  let killed: Promise<unknown> = Promise.resolve();
  let stopTimer = (): void => undefined;
  const kill = (): void => {
    stopTimer = after(clock, endTimeoutMs, () => copying.close());
    // The statement may have ended just then.
    killed = watching.query(`KILL QUERY ${copying.threadId}`, quick).catch(messageOf);
  };
  const copiedBytes = async (): Promise<number> => {
    const sql = 'SELECT SUM(DATA) AS bytes FROM performance_schema.clone_progress';
    return Number((await watching.query(sql, quick))[0]?.['bytes'] ?? 0);
  };
  try {
    await Promise.all([watching.open(quick), copying.open(quick)]);
    await limitClone(copying, options);
    signal.throwIfAborted();
    signal.addEventListener('abort', kill, { once: true });
    await runClone(copying, `CLONE LOCAL DATA DIRECTORY = ${quote(destination)}`, {
      ...options,
      copiedBytes,
      onStall: (error) => stalled.abort(error),
    });
    signal.throwIfAborted();
  } catch (thrown) {
    throw signal.aborted ? signal.reason : thrown;
  } finally {
    signal.removeEventListener('abort', kill);
    await killed;
    stopTimer();
    copying.close();
    watching.close();
  }
}

/** Makes the next clone of this server use one thread, at a bounded rate. */
export async function limitClone(
  connection: SqlConnection,
  { mebibytesPerSecond }: Pick<CloneOptions, 'mebibytesPerSecond'>,
): Promise<void> {
  const settings = [
    'clone_autotune_concurrency = OFF',
    'clone_max_concurrency = 1',
    `clone_max_data_bandwidth = ${mebibytesPerSecond}`,
  ];
  const sql = `SET ${settings.map((setting) => `GLOBAL ${setting}`).join(', ')}`;
  await connection.query(sql, { timeoutMs: statementTimeoutMs });
}

/** Runs a `CLONE` statement for as long as it advances. `onStall` must end the statement. */
export async function runClone(
  connection: SqlConnection,
  sql: string,
  watch: Pick<CloneOptions, 'clock' | 'onProgress'> & {
    readonly copiedBytes: () => number | Promise<number>;
    readonly onStall: (error: Error) => void;
  },
): Promise<void> {
  const cloned = connection.query(sql, { timeoutMs: noTimeoutMs });
  const progress = async (): Promise<number> => {
    const bytes = await watch.copiedBytes();
    watch.onProgress(bytes);
    return bytes;
  };
  if (await whileProgressing(cloned, { stallMs, progress, clock: watch.clock })) return;
  watch.onStall(new Error(`the copy made no progress for ${stallMs / 60_000} minutes`));
  await cloned;
}
