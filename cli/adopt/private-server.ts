import { spawn } from 'node:child_process';
import { mkdir, open, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { exists } from '../../base/file-reader.ts';
import { ownSessionSettings } from '../../mysql-bridge/server/connection/session-settings.ts';
import { dataDirectoryOf } from '../../mysql-bridge/server/disk/data-directory.ts';
import { runAs } from '../../mysql-bridge/server/machine.ts';
import type { MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';
import { whileActive } from '../../mysql-bridge/server/process/activity-meter.ts';
import { lastErrorsOf } from '../../mysql-bridge/server/process/error-log.ts';
import { deathLauncher } from '../../mysql-bridge/server/process/launcher.ts';
import {
  dataDirectoryArgument,
  killLeftBehind,
} from '../../mysql-bridge/server/process/left-behind.ts';
import {
  makeSocketDirectory,
  removeSocketFiles,
  socketPathFor,
} from '../../mysql-bridge/server/process/socket-path.ts';
import { OldServer, type OldServerAddress } from '../import/old-server.ts';
import type { MySqlOptions } from '../restore/restore-options.ts';

const stallMs = scaledDeadline(10 * 60_000);
const pollMs = 50;

/** Nothing in the data may act by itself, or reach another server. */
const isolated: readonly string[] = [
  '--skip-networking',
  '--loose-mysqlx=OFF',
  '--skip-log-bin',
  '--skip-replica-start',
  '--relay-log=relay',
  '--event-scheduler=OFF',
  '--secure-file-priv=NULL',
  '--auto-generate-certs=OFF',
  '--innodb-buffer-pool-load-at-startup=OFF',
  '--performance-schema-digests-size=0',
  '--performance-schema-error-size=0',
  '--performance-schema-events-statements-history-long-size=0',
  '--performance-schema-accounts-size=0',
  '--performance-schema-hosts-size=0',
  '--performance-schema-users-size=0',
];

export interface PrivateServerOptions {
  /** The data is in its subdirectory `data`. */
  readonly directory: string;
  readonly installation: MySqlInstallation;
  readonly options: MySqlOptions;
  readonly clock: Clock;
}

/** Disposal kills the server. */
export interface PrivateServer extends AsyncDisposable {
  readonly server: OldServer;
  readonly logPath: string;
  /** Rejects unless the shutdown is clean. */
  stop(): Promise<void>;
}

/** Runs mysqld on a copy, with a socket that only this user can reach. `flags` come last. */
export async function startPrivateServer(
  options: PrivateServerOptions,
  flags: readonly string[],
  login: Pick<OldServerAddress, 'user' | 'password'> = { user: 'root', password: '' },
): Promise<PrivateServer> {
  const { directory, clock } = options;
  const [socket, logPath] = [socketPathFor(directory), join(directory, 'mysqld.log')];
  await killLeftBehind([dataDirectoryOf(directory)], clock);
  await mkdir(join(directory, 'tmp'), { recursive: true });
  await makeSocketDirectory(socket);
  await removeSocketFiles(socket);
  await using log = await open(logPath, 'w', 0o600);
  const [program = '', ...args] = [...(await commandOf(options)), ...flags];
  const child = spawn(program, args, { stdio: ['ignore', log.fd, log.fd] });
  let hasEnded = false;
  const ended = new Promise((resolve) => child.once('exit', resolve).once('error', resolve));
  void ended.then(() => {
    hasEnded = true;
  });
  await using closers = new AsyncDisposableStack();
  closers.defer(async () => {
    child.kill('SIGKILL');
    await ended;
    await rm(dirname(socket), { recursive: true, force: true });
  });
  const failure = async (what: string): Promise<Error> => {
    const errors = (await lastErrorsOf(logPath)).join(' / ') || 'its log has no error';
    return new Error(
      `MySQL ${hasEnded ? 'failed' : 'made no progress'} while it ${what}: ${errors}`,
    );
  };
  const connect = async (): Promise<OldServer | null> => {
    while (!hasEnded) {
      await clock.delay(pollMs);
      if (!(await exists(socket))) continue;
      const server = await OldServer.open({ ...login, host: socket, port: 0 }).catch(() => null);
      if (server !== null) return server;
    }
    return null;
  };
  const activity = { pid: child.pid, stallMs, clock };
  const connected = connect();
  const server = (await whileActive(connected, activity)) ? await connected : null;
  if (server === null) throw await failure('started');
  await closers.use(server).query(`${ownSessionSettings}, SESSION sql_log_bin = OFF`);
  const kept = closers.move();
  return {
    server,
    logPath,
    stop: async () => {
      server[Symbol.dispose]();
      child.kill('SIGTERM');
      await whileActive(ended, activity);
      if (child.exitCode !== 0) throw await failure('stopped');
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

async function commandOf({
  directory,
  installation,
  options,
}: PrivateServerOptions): Promise<readonly string[]> {
  return [
    ...(await deathLauncher()),
    ...['env', 'TZ=UTC', ...installation.mysqldCommand, '--no-defaults'],
    ...installation.mysqldOptions,
    dataDirectoryArgument(dataDirectoryOf(directory)),
    `--socket=${socketPathFor(directory)}`,
    `--pid-file=${join(directory, 'mysqld.pid')}`,
    `--tmpdir=${join(directory, 'tmp')}`,
    ...Object.entries(options).map(([name, value]) => `--loose-${name}=${value}`),
    ...isolated,
    ...(runAs() === null ? [] : [`--user=${runAs()}`]),
  ];
}
