import { hash } from 'node:crypto';
import { mkdir, readdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Clock } from '../../../base/clock.ts';
import { type StateFile, stateFile } from '../../../base/state-file.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import type { MySqlInstallation, MySqlServer } from '../../server/mysql-server.ts';
import { tryOptions } from '../../server/options/option-trial.ts';
import { followErrorLog } from '../../server/process/error-log.ts';
import type { ServerExaminer, TableReader } from '../repair/server-examiner.ts';
import { openTableReader } from './table-reader.ts';

export interface ExaminerOptions {
  readonly server: Pick<MySqlServer, 'dataDirectory' | 'pid'>;
  readonly installation: MySqlInstallation;
  readonly extraOptions: Readonly<Record<string, string>>;
  readonly errorLogPath: string;
  readonly connect: () => SqlConnection;
  readonly clock: Clock;
}

/** A match only has the tables opened, so the pattern may be wide. */
const complaint =
  /\[ERROR\] \S+ \[InnoDB\](?!.*ib_buffer_pool)|\[InnoDB\].*(?:missing|corrupt|not be opened)/i;

/** `ServerExaminer` for a real mysqld. */
export class MySqlExaminer implements ServerExaminer {
  readonly setup: string;
  readonly file: StateFile;
  readonly #options: ExaminerOptions;
  readonly #directory: string;
  #log: { readonly pid: number; readonly newLines: () => Promise<string> } | null = null;

  constructor(options: ExaminerOptions) {
    const { installation, extraOptions, server } = options;
    const settings = Object.entries(extraOptions).map((pair) => pair.join('='));
    this.setup = hash('sha256', [installation.version, ...settings.toSorted()].join('\n'));
    this.#options = options;
    // The data directory itself may be what is lost.
    this.#directory = dirname(server.dataDirectory);
    this.file = stateFile(join(this.#directory, 'damage.json'));
  }

  async hasComplained(): Promise<boolean> {
    const { errorLogPath, server } = this.#options;
    const { pid } = server;
    if (pid === null) return false;
    // Each process has a new log.
    if (this.#log?.pid !== pid) this.#log = { pid, newLines: followErrorLog(errorLogPath) };
    return complaint.test(await this.#log.newLines());
  }

  async lostLog(): Promise<string | null> {
    const { dataDirectory } = this.#options.server;
    const names = await readdir(dataDirectory);
    // A clean shutdown removes this file, and leaves nothing to recover.
    if (!names.includes('mysqld.pid')) return null;
    // Without this directory, MySQL 8.0.30 and later refuse to start.
    const redo = await readdir(join(dataDirectory, '#innodb_redo')).catch(() => null);
    const isRedo = (name: string): boolean => /^(?:#ib_redo|ib_logfile)\d+$/.test(name);
    if (redo !== null && ![...names, ...redo].some(isRedo)) return 'its redo log';
    // InnoDB truncates an undo tablespace by deleting it.
    if (names.some((name) => name.endsWith('_trunc.log'))) return null;
    return ['undo_001', 'undo_002'].find((name) => !names.includes(name)) ?? null;
  }

  async hostFault(signal: AbortSignal): Promise<string | null> {
    const { extraOptions, installation, clock } = this.#options;
    // The trial uses the server's own disk, and so fails if that is full or broken.
    const parent = join(this.#directory, 'trial');
    await rm(parent, { recursive: true, force: true });
    await mkdir(parent, { mode: 0o700 });
    return (await tryOptions(extraOptions, { installation, clock, parent, signal })).fault;
  }

  openReader(signal: AbortSignal): Promise<TableReader> {
    return openTableReader(this.#options, signal);
  }
}
