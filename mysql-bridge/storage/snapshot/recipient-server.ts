import { spawn } from 'node:child_process';
import { mkdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { codeOf, messageOf } from '../../../base/errors.ts';
import { SqlConnection } from '../../server/connection/sql-connection.ts';
import { runAs } from '../../server/machine.ts';
import type { MySqlInstallation } from '../../server/mysql-server.ts';
import { lastErrorsOf } from '../../server/process/error-log.ts';
import { deathLauncher } from '../../server/process/launcher.ts';
import { dataDirectoryArgument, killLeftBehind } from '../../server/process/left-behind.ts';
import { failureOf, runProgram } from '../../server/process/run-program.ts';
import { makeSocketDirectory, socketPathFor } from '../../server/process/socket-path.ts';

/** The server is empty, so its start does not depend on the size of any data. */
const startTimeoutMs = 5 * 60_000;
const connectTimeoutMs = scaledDeadline(5000);
const pollMs = 50;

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
  '--auto-generate-certs=OFF',
  '--innodb-buffer-pool-size=64M',
  '--innodb-doublewrite=OFF',
  '--loose-innodb-log-file-size=8M',
  '--loose-innodb-redo-log-capacity=16M',
  '--loose-mysqlx=OFF',
  '--performance-schema=OFF',
  '--secure-file-priv=NULL',
  '--skip-log-bin',
  '--skip-networking',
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
  const { directory, signal, clock } = options;
  const socketPath = socketPathFor(directory);
  const errorLog = join(directory, 'mysqld.log');
  await using closers = new AsyncDisposableStack();
  closers.defer(() => removeRecipientServer(directory, clock));
  await mkdir(directory, { recursive: true, mode: 0o700 });
  await makeSocketDirectory(socketPath);
  const [program = '', ...args] = await commandOf(options);
  const initialized = await runProgram([program, ...args, '--initialize-insecure'], {
    timeoutMs: startTimeoutMs,
    signal,
  });
  if (initialized.status !== 0) throw notStarted(failureOf(initialized));

  const own = [`--socket=${socketPath}`, `--log-error=${errorLog}`, '--plugin-load=mysql_clone.so'];
  const child = spawn(program, [...args, ...own], {
    stdio: 'ignore',
    signal,
    killSignal: 'SIGKILL',
  });
  let failure: string | null = null;
  child.on('error', (error) => {
    failure = messageOf(error);
  });
  const endpoint = { kind: 'socket', path: socketPath } as const;
  const connection = new SqlConnection({ user: 'root', password: '', endpoint }, clock);
  closers.defer(() => connection.close());
  const endsMs = clock.monotonicMs() + startTimeoutMs;
  while (!(await answers(connection))) {
    const hasEnded = failure !== null || child.exitCode !== null || child.signalCode !== null;
    if (hasEnded || clock.monotonicMs() > endsMs) {
      const errors = await lastErrorsOf(errorLog).catch(() => []);
      throw notStarted(errors.at(-1) ?? failure ?? 'it does not answer');
    }
    await clock.delay(pollMs, { signal });
  }
  const kept = closers.move();
  return { connection, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

/** Kills the server and removes its files, even if an earlier node process started it. */
export async function removeRecipientServer(directory: string, clock: Clock): Promise<void> {
  await killLeftBehind([join(directory, 'data')], clock);
  for (const path of [dirname(socketPathFor(directory)), directory])
    await rm(path, { recursive: true, force: true });
}

async function commandOf(options: RecipientOptions): Promise<readonly string[]> {
  const { directory, installation, variables } = options;
  return [
    ...(await deathLauncher()),
    ...installation.mysqldCommand,
    '--no-defaults',
    ...installation.mysqldOptions,
    dataDirectoryArgument(join(directory, 'data')),
    `--tmpdir=${directory}`,
    ...smallServer,
    ...sharedVariables.map((name) => `--${name}=${variables.get(name)}`),
    ...(runAs() === null ? [] : [`--user=${runAs()}`]),
  ];
}

async function answers(connection: SqlConnection): Promise<boolean> {
  try {
    await connection.open({ timeoutMs: connectTimeoutMs });
    return true;
  } catch (thrown) {
    if (codeOf(thrown) === undefined) throw thrown;
    return false;
  }
}

function notStarted(reason: string): Error {
  return new Error(`the temporary mysqld that receives the clone did not start: ${reason}`);
}
