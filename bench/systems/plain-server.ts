import { type ChildProcess, spawn } from 'node:child_process';
import { cp, mkdir, open, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { authorityCertificate, newAuthority, type Signer } from '../../base/x509.ts';
import { defaultTuning, serverConfig } from '../../mysql-bridge/server/config/server-config.ts';
import { createDataDirectory } from '../../mysql-bridge/server/disk/data-directory.ts';
import { writeIdentity } from '../../mysql-bridge/server/disk/identity-file.ts';
import { parseVersion } from '../../mysql-bridge/server/mysql-version.ts';
import { dataDirectoryArgument } from '../../mysql-bridge/server/process/left-behind.ts';
import {
  makeSocketDirectory,
  socketPathFor,
} from '../../mysql-bridge/server/process/socket-path.ts';
import { makeServerIdentity } from '../../node/identity/server-identity.ts';
import type { Environment, Turn } from '../environment.ts';
import { BenchError } from '../errors.ts';
import { type SqlEndpoint, withSql } from '../sql.ts';
import { writeClientFiles } from '../tls-files.ts';
import { durableSettings } from './system.ts';

/** Has all privileges on every server of a peer; made with the template. */
export const peerAccount = { user: 'bench', password: 'only-for-benchmarks' } as const;

/** The value that binraft sets for 1000 proxy sessions. MySQL sizes its caches by it. */
const maxConnections = 2300;
const startTimeoutMs = 60_000;
const readyPollMs = 50;
const lastLines = 5;

/**
 * The overrides that a server needs to run without binraft. All other settings, from the buffer
 * pool to the binlog file size, come from the option file of a binraft node.
 */
const peerSettings: Readonly<Record<string, string>> = {
  ...durableSettings,
  rpl_semi_sync_source_enabled: 'OFF',
  super_read_only: 'OFF',
  read_only: 'OFF',
  event_scheduler: 'ON',
  // MySQL's defaults, and what a replica that may become the source needs.
  log_replica_updates: 'ON',
  replicate_same_server_id: 'OFF',
  // A replica that joins or reconnects reads older binlog files.
  binlog_expire_logs_seconds: '600',
  report_host: '127.0.0.1',
};

export interface PlainServerOptions {
  /** 1, 2 or 3. It determines the ports and the server id. */
  readonly number: number;
  /** Plug-ins besides the one our nodes load. */
  readonly plugins?: readonly string[];
  /** What this contender sets, by option name. */
  readonly settings?: Readonly<Record<string, string>>;
}

/** A peer's mysqld, on a copy of the template. It is killed and deleted at the end of the turn. */
export class PlainServer implements AsyncDisposable {
  readonly endpoint: SqlEndpoint;
  /** The CA that signed the server's certificate, and that must sign client certificates. */
  readonly authority: Signer;
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;
  readonly #logPath: string;

  private constructor(
    child: ChildProcess,
    parts: Pick<PlainServer, 'authority' | 'endpoint'> & { readonly logPath: string },
  ) {
    this.#child = child;
    this.#exited = new Promise((resolve) => {
      child.once('exit', resolve);
      child.once('error', resolve);
    });
    this.endpoint = parts.endpoint;
    this.authority = parts.authority;
    this.#logPath = parts.logPath;
  }

  static async start(turn: Turn, options: PlainServerOptions): Promise<PlainServer> {
    const directory = join(turn.directory, `server-${options.number}`);
    await mkdir(join(directory, 'tmp'), { recursive: true, mode: 0o700 });
    await cp(turn.templateData, join(directory, 'data'), { recursive: true });
    const socketPath = socketPathFor(directory);
    await makeSocketDirectory(socketPath);
    const logPath = join(directory, 'mysqld.log');
    const configPath = join(directory, 'my.cnf');
    const authority = newAuthority('benchmark');
    const identity = makeServerIdentity(authority);
    const identityPath = await writeIdentity(directory, identity.pem);
    const authorityPath = join(directory, 'authority.pem');
    await writeFile(authorityPath, identity.trust.authority);
    await writeFile(
      configPath,
      configText({ turn, options, directory, socketPath, logPath, identityPath, authorityPath }),
    );
    const [program = '', ...args] = [
      ...turn.launcher,
      ...turn.installation.mysqldCommand,
      `--defaults-file=${configPath}`,
      ...turn.installation.mysqldOptions,
      dataDirectoryArgument(join(directory, 'data')),
    ];
    const log = await open(logPath, 'a', 0o600);
    // A separate process group keeps Ctrl-C from mysqld, which is stopped after its clients.
    const child = spawn(program, args, { stdio: ['ignore', log.fd, log.fd], detached: true });
    await log.close();
    const port = turn.ports.server(options.number).mysql;
    const server = new PlainServer(child, {
      endpoint: { ...peerAccount, port },
      authority,
      logPath,
    });
    try {
      await server.#untilReady(turn.clock, turn.signal);
    } catch (thrown) {
      await server[Symbol.asyncDispose]();
      throw thrown;
    }
    return server;
  }

  /** Writes the files that sysbench needs for TLS. */
  writeClientFiles(directory: string): Promise<void> {
    const server = authorityCertificate(this.authority);
    return writeClientFiles(directory, { server, client: this.authority });
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#exited;
  }

  /** The end of the error log, on one line. */
  async lastLog(): Promise<string> {
    const words = await readFile(this.#logPath, 'utf8').catch(() => '');
    return words.trim().split('\n').slice(-lastLines).join(' / ');
  }

  async #untilReady(clock: Clock, signal: AbortSignal): Promise<void> {
    const untilMs = clock.monotonicMs() + startTimeoutMs;
    for (;;) {
      signal.throwIfAborted();
      const problem = await withSql(this.endpoint, clock, (query) => query('DO 1')).then(
        () => null,
        messageOf,
      );
      if (problem === null) return;
      const isGone = this.#child.exitCode !== null || this.#child.signalCode !== null;
      if (isGone || clock.monotonicMs() > untilMs) {
        const last = await this.lastLog();
        throw new BenchError('BENCH_START_FAILED', `mysqld did not start: ${problem}: ${last}`);
      }
      await clock.delay(readyPollMs, { signal });
    }
  }
}

/**
 * Initialises the data directory that all peers' servers copy, in the same way as a binraft node.
 */
export async function makeTemplate(
  environment: Pick<Environment, 'installation' | 'launcher'>,
  directory: string,
): Promise<string> {
  const temporaryDirectory = join(directory, 'tmp');
  await mkdir(temporaryDirectory, { recursive: true, mode: 0o700 });
  await createDataDirectory({
    ...environment,
    account: peerAccount,
    directory,
    temporaryDirectory,
    runAs: runAs(),
  });
  await rm(temporaryDirectory, { recursive: true, force: true });
  return join(directory, 'data');
}

function configText(parts: {
  readonly turn: Turn;
  readonly options: PlainServerOptions;
  readonly directory: string;
  readonly socketPath: string;
  readonly logPath: string;
  readonly identityPath: string | null;
  readonly authorityPath: string;
}): string {
  const { turn, options, directory } = parts;
  const version = parseVersion(turn.installation.version);
  if (version === null) throw new BenchError('BENCH_START_FAILED', 'this mysqld has no version');
  const ports = turn.ports.server(options.number);
  const shared = serverConfig({
    version,
    dataDirectory: join(directory, 'data'),
    temporaryDirectory: join(directory, 'tmp'),
    errorLogPath: parts.logPath,
    socketPath: parts.socketPath,
    pidPath: join(directory, 'data', 'mysqld.pid'),
    port: ports.mysql,
    adminPort: ports.admin,
    serverId: options.number,
    runAs: runAs(),
    identityPath: parts.identityPath,
    tuning: { ...defaultTuning, maxConnections },
  });
  // Later lines of an option file win over earlier ones.
  const tls = { ssl_ca: parts.authorityPath };
  const own = Object.entries({ ...peerSettings, ...tls, ...options.settings });
  const plugins = (options.plugins ?? []).map((name) => ['plugin_load_add', name] as const);
  return `${shared}${[...plugins, ...own].map(([name, value]) => `${name} = "${value}"\n`).join('')}`;
}

function runAs(): 'root' | null {
  return process.getuid?.() === 0 ? 'root' : null;
}
