import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Client } from '../clients.ts';

export interface PoolClient extends Client {
  /** Its pool checks a connection before each use. */
  readonly checksConnections?: true;
}

/**
 * Each program runs requests on three threads, through a pool with its default settings, until its
 * input ends. PORT, PASSWORD and NAME follow. It prints `ok ID` for each request, or else
 * `before-commit ID MESSAGE` or `in-commit ID MESSAGE`.
 */
export function poolClients(npmDirectory: string): readonly PoolClient[] {
  const here = import.meta.dirname;
  const node = [process.execPath, join(here, 'node-pool.ts'), npmDirectory];
  const python = ['/usr/bin/python3', join(here, 'sqlalchemy-pool.py')];
  const debian = ['python3-sqlalchemy', 'python3-mysqldb'];
  const jars = ['HikariCP', 'mariadb-java-client', 'slf4j-api', 'slf4j-nop'];
  const classPath = jars.map((name) => `/usr/share/java/${name}.jar`).join(':');
  return [
    { name: 'mysql2', npm: { name: 'mysql2' }, command: [...node, 'mysql2/promise'] },
    { name: 'mariadb', npm: { name: 'mariadb' }, command: [...node, 'mariadb'] },
    { name: 'SQLAlchemy', debian, command: [...python, 'no-check'] },
    {
      name: 'HikariCP',
      debian: ['libhikaricp-java', 'libmariadb-java', 'default-jdk-headless'],
      command: ['java', '-cp', classPath, join(here, 'hikari-pool.java')],
    },
    {
      name: 'SQLAlchemy with `pool_pre_ping`',
      debian,
      command: [...python, 'check'],
      checksConnections: true,
    },
  ];
}

export interface Request {
  readonly id: string;
  /** `retry`: an error says that it was not committed. `lost`: it did not get to its COMMIT. */
  readonly outcome: 'ok' | 'retry' | 'unknown' | 'lost';
  readonly message: string;
}

/** One of those programs while it runs. */
export class Application implements AsyncDisposable {
  readonly name: string;
  readonly requests: Request[] = [];
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #closed: Promise<unknown>;

  constructor({ name, command }: Client, port: number, password: string) {
    const [program = '', ...words] = command;
    this.name = name;
    this.#child = spawn(program, [...words, String(port), password, name.replaceAll(/\W+/g, '-')]);
    this.#closed = once(this.#child, 'close');
    this.#child.stderr.pipe(process.stderr);
    createInterface({ input: this.#child.stdout }).on('line', (line) => {
      const [word = '', id = '', ...rest] = line.split(' ');
      const message = rest.join(' ');
      this.requests.push({ id, outcome: outcomeOf(word, message), message });
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.stdin.end();
    await this.#closed;
  }
}

function outcomeOf(word: string, message: string): Request['outcome'] {
  if (word === 'ok') return 'ok';
  if (message.includes('PROXY_OUTCOME_UNKNOWN')) return 'unknown';
  if (message.includes('PROXY_')) return 'retry';
  return word === 'before-commit' ? 'lost' : 'unknown';
}
