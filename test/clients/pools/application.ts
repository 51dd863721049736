import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Client } from '../clients.ts';

/**
 * Each program runs requests on three threads, through a pool with its default settings, until its
 * input ends. It prints `ok ID` or `error ID MESSAGE` for each. PORT, PASSWORD and NAME follow.
 */
export function poolClients(npmFolder: string): readonly Client[] {
  const here = import.meta.dirname;
  const node = [process.execPath, join(here, 'node-pool.ts'), npmFolder];
  const jars = ['HikariCP', 'mariadb-java-client', 'slf4j-api', 'slf4j-nop'];
  const classPath = jars.map((name) => `/usr/share/java/${name}.jar`).join(':');
  return [
    { name: 'mysql2', npm: { name: 'mysql2' }, command: [...node, 'mysql2/promise'] },
    { name: 'mariadb', npm: { name: 'mariadb' }, command: [...node, 'mariadb'] },
    {
      name: 'SQLAlchemy',
      debian: ['python3-sqlalchemy', 'python3-mysqldb'],
      command: ['/usr/bin/python3', join(here, 'sqlalchemy-pool.py')],
    },
    {
      name: 'HikariCP',
      debian: ['libhikaricp-java', 'libmariadb-java', 'default-jdk-headless'],
      command: ['java', '-cp', classPath, join(here, 'hikari-pool.java')],
    },
  ];
}

export interface Request {
  readonly id: string;
  /** `retry`: it was certainly not committed. `lost`: the connection ended without a word. */
  readonly told: 'ok' | 'retry' | 'unknown' | 'lost';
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
    this.#child = spawn(program, [...words, String(port), password, name]);
    this.#closed = once(this.#child, 'close');
    this.#child.stderr.pipe(process.stderr);
    createInterface({ input: this.#child.stdout }).on('line', (line) => {
      const [word, id = '', ...rest] = line.split(' ');
      const message = rest.join(' ');
      this.requests.push({ id, told: word === 'ok' ? 'ok' : toldBy(message), message });
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.stdin.end();
    await this.#closed;
  }
}

function toldBy(message: string): Request['told'] {
  if (message.includes('PROXY_OUTCOME_UNKNOWN')) return 'unknown';
  return message.includes('PROXY_') ? 'retry' : 'lost';
}
