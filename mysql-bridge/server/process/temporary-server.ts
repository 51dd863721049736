import { spawn } from 'node:child_process';
import { mkdir, open, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { exists } from '../../../base/file-reader.ts';
import { dataDirectoryOf } from '../disk/data-directory.ts';
import { runAs } from '../machine.ts';
import type { MySqlInstallation } from '../mysql-server.ts';
import { whileActive } from './activity-meter.ts';
import { lastErrorsOf } from './error-log.ts';
import { deathLauncher } from './launcher.ts';
import { dataDirectoryArgument, killLeftBehind } from './left-behind.ts';
import { makeSocketDirectory, removeSocketFiles, socketPathFor } from './socket-path.ts';

// A mysqld beside the node's own, for one job. Only this user can reach it, through a socket.

const stallMs = scaledDeadline(10 * 60_000);
const pollMs = 50;

const isolated: readonly string[] = [
  '--skip-networking',
  '--loose-mysqlx=OFF',
  '--skip-log-bin',
  '--secure-file-priv=NULL',
  '--auto-generate-certs=OFF',
];

export interface TemporaryServerOptions {
  /** The data is in its subdirectory `data`. */
  readonly directory: string;
  readonly installation: MySqlInstallation;
  /** The user's options, which cannot undo the isolation. */
  readonly userFlags?: readonly string[];
  /** These come last. */
  readonly flags: readonly string[];
  /** Kills the server. */
  readonly signal?: AbortSignal;
  readonly clock: Clock;
}

/** Disposal kills the server. */
export interface TemporaryServer<Connection> extends AsyncDisposable {
  readonly connection: Connection;
  readonly logPath: string;
  /** Rejects unless the shutdown is clean. */
  stop(): Promise<void>;
}

/** Calls `connect` until it returns a connection. The caller closes that. */
export async function startTemporaryServer<Connection>(
  options: TemporaryServerOptions,
  connect: (socketPath: string) => Promise<Connection | null>,
): Promise<TemporaryServer<Connection>> {
  const { directory, signal, clock } = options;
  const [socket, logPath] = [socketPathFor(directory), join(directory, 'mysqld.log')];
  const [program = '', ...args] = await prepareTemporaryServer(options);
  await using log = await open(logPath, 'w', 0o600);
  const child = spawn(program, args, {
    stdio: ['ignore', log.fd, log.fd],
    signal,
    killSignal: 'SIGKILL',
  });
  let hasEnded = false;
  const ended = new Promise((resolve) => child.once('close', resolve).on('error', resolve));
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
  const connectWhenReady = async (): Promise<Connection | null> => {
    while (!hasEnded) {
      await clock.delay(pollMs);
      const opened = (await exists(socket)) ? await connect(socket) : null;
      if (opened !== null) return opened;
    }
    return null;
  };
  const activity = { pid: child.pid, stallMs, clock };
  const connected = connectWhenReady();
  const connection = (await whileActive(connected, activity)) ? await connected : null;
  if (connection === null) {
    signal?.throwIfAborted();
    throw await failure('started');
  }
  const kept = closers.move();
  return {
    connection,
    logPath,
    stop: async () => {
      child.kill('SIGTERM');
      await whileActive(ended, activity);
      if (child.exitCode !== 0) throw await failure('stopped');
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

/** Kills an earlier server, creates the subdirectories, and returns the command. */
export async function prepareTemporaryServer(
  options: TemporaryServerOptions,
): Promise<readonly string[]> {
  const { directory, installation, userFlags = [], flags, clock } = options;
  const socket = socketPathFor(directory);
  await killLeftBehind([dataDirectoryOf(directory)], clock);
  await mkdir(join(directory, 'tmp'), { recursive: true });
  await makeSocketDirectory(socket);
  await removeSocketFiles(socket);
  return [
    ...(await deathLauncher()),
    ...['env', 'TZ=UTC', ...installation.mysqldCommand, '--no-defaults'],
    ...installation.mysqldOptions,
    dataDirectoryArgument(dataDirectoryOf(directory)),
    `--socket=${socket}`,
    `--pid-file=${join(directory, 'mysqld.pid')}`,
    `--tmpdir=${join(directory, 'tmp')}`,
    ...userFlags,
    ...isolated,
    ...(runAs() === null ? [] : [`--user=${runAs()}`]),
    ...flags,
  ];
}

/** Kills the server and removes its files, even if an earlier process started it. */
export async function removeTemporaryServer(directory: string, clock: Clock): Promise<void> {
  await killLeftBehind([dataDirectoryOf(directory)], clock);
  for (const path of [dirname(socketPathFor(directory)), directory])
    await rm(path, { recursive: true, force: true });
}
