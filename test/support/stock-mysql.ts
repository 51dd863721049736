import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { closeSync, cpSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Connection } from 'mysql2/promise';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';
import { eventually } from './eventually.ts';
import { lowPort } from './low-port.ts';
import { testInstallation } from './mysql-server.ts';

const restartDelayMs = 100;

/**
 * A MySQL as somebody else installs it: no setting and no account of this project, only what
 * MySQL's manual asks of a replica with GTIDs. Disposal ends it and removes its data.
 */
export class StockMySql implements AsyncDisposable {
  readonly port: number;
  readonly #directory: string;
  readonly #command: readonly string[];
  #process: ChildProcess | null = null;

  private constructor(options: {
    readonly port: number;
    readonly directory: string;
    readonly command: readonly string[];
  }) {
    this.port = options.port;
    this.#directory = options.directory;
    this.#command = options.command;
  }

  /** `options` are further arguments of mysqld. */
  static async start(
    wanted: {
      readonly installation?: Pick<MySqlInstallation, 'mysqldCommand' | 'mysqldOptions'>;
      readonly options?: readonly string[];
      /** The parent of the server's directory. The default is the temporary directory. */
      readonly parent?: string;
      /** Has a `data` directory, on a copy of which the server starts instead of a new one. */
      readonly files?: string;
      /** Options that name a path, which they get below `disk` beside the data directory. */
      readonly elsewhere?: Readonly<Record<string, string>>;
    } = {},
  ): Promise<StockMySql> {
    const installation = wanted.installation ?? (await testInstallation());
    const [program = '', ...words] = installation.mysqldCommand;
    const directory = mkdtempSync(join(wanted.parent ?? tmpdir(), 'binraft-stock-'));
    const own = [
      ...[
        ...words,
        '--defaults-file=/dev/null',
        ...installation.mysqldOptions,
        '--secure-file-priv=NULL',
      ],
      ...[
        `--datadir=${join(directory, 'data')}`,
        ...(process.getuid?.() === 0 ? ['--user=root'] : []),
      ],
    ];
    const options = [...(wanted.options ?? [])];
    for (const [name, path] of Object.entries(wanted.elsewhere ?? {})) {
      mkdirSync(join(directory, 'disk', path.replace(/[^/]*$/, '')), { recursive: true });
      // The path of the temporary tablespace must be relative to that of the system tablespace.
      const base = name === 'innodb_temp_data_file_path' ? '..' : directory;
      options.push(`--${name}=${join(base, 'disk', path)}`);
    }
    if (wanted.files === undefined)
      execFileSync(program, [...own, ...options, '--skip-log-bin', '--initialize-insecure'], {
        stdio: 'ignore',
      });
    else cpSync(wanted.files, directory, { recursive: true });
    const port = await lowPort();
    const network = [`--port=${port}`, '--loose-mysqlx=0', `--socket=${join(directory, 'socket')}`];
    const replication = ['--server-id=4000001', '--gtid-mode=ON', '--enforce-gtid-consistency=ON'];
    const command = [program, ...own, ...network, ...replication, ...options];
    const server = new StockMySql({ port, directory, command });
    await server.#run();
    return server;
  }

  /** Null while the server is not running. */
  get pid(): number | null {
    const child = this.#process;
    return child?.exitCode === null && child.signalCode === null ? (child.pid ?? null) : null;
  }

  /** Starts the server whenever it has exited, as systemd does. Dispose of this first. */
  supervise(): Disposable {
    return setInterval(() => {
      if (this.pid === null) this.#spawn();
    }, restartDelayMs);
  }

  get #logPath(): string {
    return join(this.#directory, 'log');
  }

  #spawn(): ChildProcess {
    const [program = '', ...words] = this.#command;
    const log = openSync(this.#logPath, 'a');
    const child = spawn(program, words, { stdio: ['ignore', log, log] });
    closeSync(log);
    this.#process = child;
    return child;
  }

  async #run(): Promise<void> {
    const child = this.#spawn();
    await eventually(async () => {
      if (child.exitCode !== null) throw new Error(readFileSync(this.#logPath, 'utf8'));
      (await this.connect()).destroy();
      return true;
    }, 'the server answers');
  }

  /** Ends the server as a crash does. `restart` starts it again. */
  async kill(): Promise<void> {
    await this.#end('SIGKILL');
  }

  get dataDirectory(): string {
    return join(this.#directory, 'data');
  }

  /** Shuts the server down gracefully. `restart` starts it again. */
  async stop(): Promise<void> {
    await this.#end('SIGTERM');
  }

  /** Shuts the server down gracefully, and starts it again. */
  async restart(): Promise<void> {
    await this.#end('SIGTERM');
    await this.#run();
  }

  async connect(
    account: { readonly user: string; readonly password?: string } = { user: 'root' },
  ): Promise<Connection> {
    const connection = await createConnection({
      socketPath: join(this.#directory, 'socket'),
      ...account,
    });
    connection.on('error', () => undefined);
    return connection;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#end('SIGKILL');
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async #end(signal: NodeJS.Signals): Promise<void> {
    const child = this.#process;
    const gone = new Promise((resolve) => child?.once('exit', resolve));
    if (child?.exitCode === null && child.kill(signal)) await gone;
  }
}
