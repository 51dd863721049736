import { mkdir } from 'node:fs/promises';
import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { codeOf, messageOf } from '../../../base/errors.ts';
import { SqlConnection } from '../../server/connection/sql-connection.ts';
import type { MySqlInstallation } from '../../server/mysql-server.ts';
import { failureOf, runProgram } from '../../server/process/run-program.ts';
import {
  prepareTemporaryServer,
  removeTemporaryServer,
  startTemporaryServer,
} from '../../server/process/temporary-server.ts';

/** The server is empty, so its creation does not depend on the size of any data. */
const startTimeoutMs = 5 * 60_000;
const connectTimeoutMs = scaledDeadline(5000);

/** `CLONE` demands that these variables are equal on the donor and the recipient. */
const sharedVariables: readonly string[] = [
  'character_set_filesystem',
  'character_set_server',
  'collation_server',
  'innodb_data_file_path',
  'innodb_page_size',
];

/** The server holds no tables, so it needs little memory and disk space. */
const smallServer: readonly string[] = [
  '--innodb-buffer-pool-size=64M',
  '--innodb-doublewrite=OFF',
  '--loose-innodb-log-file-size=8M',
  '--loose-innodb-redo-log-capacity=16M',
  '--performance-schema=OFF',
];

export interface RecipientOptions {
  /** It is created for the server, and removed with it. */
  readonly directory: string;
  readonly installation: MySqlInstallation;
  /** The global variables of the donor. */
  readonly variables: ReadonlyMap<string, string>;
  /** Kills the server. */
  readonly signal: AbortSignal;
  readonly clock: Clock;
}

export interface RecipientServer extends AsyncDisposable {
  readonly connection: SqlConnection;
}

/** Starts an empty, temporary mysqld that can run `CLONE INSTANCE`. It listens on no port. */
export async function startRecipientServer(options: RecipientOptions): Promise<RecipientServer> {
  const { directory, variables, signal, clock } = options;
  const flags = [
    ...smallServer,
    ...sharedVariables.map((name) => `--${name}=${variables.get(name)}`),
  ];
  await using closers = new AsyncDisposableStack();
  closers.defer(() => removeTemporaryServer(directory, clock));
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const command = await prepareTemporaryServer({ ...options, flags });
  const initialized = await runProgram([...command, '--initialize-insecure'], {
    timeoutMs: startTimeoutMs,
    signal,
  });
  if (initialized.status !== 0) throw notStarted(failureOf(initialized));

  const started = await startTemporaryServer(
    { ...options, flags: [...flags, '--plugin-load=mysql_clone.so'] },
    (path) => connectTo(path, clock),
  ).catch((thrown: unknown) => {
    throw signal.aborted ? thrown : notStarted(messageOf(thrown));
  });
  const { connection } = closers.use(started);
  closers.defer(() => connection.close());
  const kept = closers.move();
  return { connection, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

async function connectTo(path: string, clock: Clock): Promise<SqlConnection | null> {
  const endpoint = { kind: 'socket', path } as const;
  const connection = new SqlConnection({ user: 'root', password: '', endpoint }, clock);
  try {
    await connection.open({ timeoutMs: connectTimeoutMs });
    return connection;
  } catch (thrown) {
    if (codeOf(thrown) === undefined) throw thrown;
    return null;
  }
}

function notStarted(reason: string): Error {
  return new Error(`the temporary mysqld that receives the clone did not start: ${reason}`);
}
