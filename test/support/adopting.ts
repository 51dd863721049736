import { type ChildProcess, spawn } from 'node:child_process';
import { hash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { RowDataPacket } from 'mysql2/promise';
import {
  makeClusterDirectory,
  planLocalCluster,
  writeLocalCluster,
} from '../../cli/setup/local-cluster.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { BinraftCluster } from './binraft-cluster.ts';
import { eventually } from './eventually.ts';
import { runAt } from './followed-source.ts';
import { sourcePassword } from './source-server.ts';
import type { StockMySql } from './stock-mysql.ts';

// What the tests of `binraft adopt` share.

const main = fileURLToPath(new URL('../../cli/main.ts', import.meta.url));
const killAtStep = new URL('./kill-at-step.ts', import.meta.url);

export interface RunningCommand {
  readonly child: ChildProcess;
  /** The exit status, or the signal. */
  readonly ended: Promise<unknown>;
  output: string;
}

/** A temporary directory, and commands that know the source's password and end with it. */
export class Workplace implements Disposable {
  readonly #directory = mkdtempSync(join(tmpdir(), 'binraft-adopt-'));
  readonly #stop = new AbortController();

  constructor() {
    writeFileSync(this.path('password'), sourcePassword);
  }

  path(name: string): string {
    return join(this.#directory, name);
  }

  start(args: readonly string[], fatalStep = 'no step'): RunningCommand {
    const preload = `${killAtStep}?${encodeURIComponent(fatalStep)}`;
    const login = ['--from-password-file', this.path('password')];
    const child = spawn(process.execPath, ['--import', preload, main, ...args, ...login], {
      signal: this.#stop.signal,
    });
    child.on('error', () => undefined);
    const ended = new Promise((resolve) =>
      child.once('close', (status, signal) => resolve(status ?? signal)),
    );
    const command = { child, ended, output: '' };
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk) => {
        command.output += chunk;
      });
    return command;
  }

  /** Returns the output. A `wanted` text is the step at which the command is killed. */
  async run(args: readonly string[], wanted: number | string = 0): Promise<string> {
    const command = this.start(args, String(wanted));
    const end = await command.ended;
    if (end === (typeof wanted === 'string' ? 'SIGKILL' : wanted)) return command.output;
    throw new Error(`binraft ${args.join(' ')} ended with ${end}:\n${command.output}`);
  }

  [Symbol.dispose](): void {
    this.#stop.abort();
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 10 });
  }
}

export async function untilPrinted(
  command: RunningCommand,
  text: RegExp,
  timeoutMs?: number,
): Promise<void> {
  const isOver = async () => text.test(command.output) || command.child.exitCode !== null || null;
  await eventually(isOver, `the command prints ${text}`, timeoutMs);
  if (!text.test(command.output)) throw new Error(command.output);
}

/** Lets a server be cloned by an account with the manual's privileges, and returns its address. */
export async function allowAdoption(source: StockMySql): Promise<string> {
  const grants = ['move', 'adopt'].map((page) => {
    const manual = readFileSync(
      new URL(`../../docs/operating/${page}.md`, import.meta.url),
      'utf8',
    );
    return /^ *GRANT [^;]*/m.exec(manual)?.[0] ?? '';
  });
  await runAt(
    source,
    "INSTALL PLUGIN clone SONAME 'mysql_clone.so'",
    'DROP USER IF EXISTS mover, managed',
    `CREATE USER mover IDENTIFIED BY '${sourcePassword}'`,
    ...grants,
  );
  return `mover@127.0.0.1:${source.port}`;
}

export async function askCluster(
  cluster: BinraftCluster,
  sql: string,
  user = 'administrator',
): Promise<RowDataPacket[]> {
  const own = readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim();
  const password = user === 'administrator' ? own : sourcePassword;
  const port = cluster.node('n1').readWritePort;
  const connection = await createConnection({
    host: '127.0.0.1',
    port,
    user,
    password,
    dateStrings: true,
  });
  return (await connection.query<RowDataPacket[]>(sql).finally(() => connection.destroy()))[0];
}

export async function allNodesServe(cluster: BinraftCluster, timeoutMs?: number): Promise<void> {
  const haveRoles = async (): Promise<true | null> => {
    const statuses = await Promise.all(cluster.nodes.map(({ id }) => cluster.nodeStatus(id)));
    const roles = statuses.map(({ mysql }) => mysql.role).sort();
    return roles.join() === 'primary,replica,replica' || null;
  };
  await eventually(haveRoles, 'the primary has two replicas', timeoutMs);
}

/** Sets up a new cluster of one node, for `binraft adopt --into`. */
export function setUpOneNode(directory: string, basePort: number): void {
  rmSync(directory, { recursive: true, force: true });
  const options = {
    directory,
    basePort,
    nodeCount: 1,
    appPassword: null,
    mysqld: '',
    reads: 'read-index',
    tickMs: null,
  } as const;
  makeClusterDirectory(directory);
  writeLocalCluster(planLocalCluster(options), options);
}

/** The names and hashes of everything below a directory. */
export function contentsOf(directory: string): readonly string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true }).map((entry) => {
    const path = join(entry.parentPath, entry.name);
    return entry.isFile() ? `${path} ${hash('sha1', readFileSync(path))}` : path;
  });
}
