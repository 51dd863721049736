import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../../support/eventually.ts';
import { lowPort } from '../../support/low-port.ts';

/** The address of a web server, and the command prefix that runs a program there. */
export interface WebHost {
  readonly host: string;
  readonly launcher: readonly string[];
}

/** PHP's built-in web server for one directory. It sends no mail. */
export class PhpServer implements AsyncDisposable {
  readonly port: number;
  readonly #child: ChildProcess;

  private constructor(port: number, child: ChildProcess) {
    this.port = port;
    this.#child = child;
  }

  static async start(
    directory: string,
    settings: readonly string[] = [],
    { host, launcher }: WebHost = { host: '127.0.0.1', launcher: [] },
  ): Promise<PhpServer> {
    const port = await lowPort();
    const log = openSync(join(directory, 'php.log'), 'a');
    const defined = ['sendmail_path=true', ...settings].flatMap((setting) => ['-d', setting]);
    const child = spawn(
      'env',
      [...launcher, 'php', ...defined, '-S', `${host}:${port}`, '-t', directory],
      {
        // PHP's workers outlive their parent, so they need a process group that can be killed.
        detached: true,
        stdio: ['ignore', log, log],
        env: { ...process.env, PHP_CLI_SERVER_WORKERS: '3' },
      },
    );
    closeSync(log);
    const server = new PhpServer(port, child);
    await eventually(() => fetch(`http://${host}:${port}/robots.txt`), 'PHP serves pages');
    return server;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const gone = new Promise((resolve) => this.#child.once('close', resolve));
    const { pid } = this.#child;
    if (pid === undefined) return;
    process.kill(-pid, 'SIGKILL');
    await gone;
  }
}
