import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Connection } from 'mysql2/promise';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { DelayLines } from '../faults/site/delay-lines.ts';
import { startGuard } from '../faults/site/guard.ts';
import { forgetRun, saveRunState } from '../faults/site/leftovers.ts';
import { Namespaces } from '../faults/site/namespaces.ts';
import { ownIdentity } from '../faults/site/run-identity.ts';
import { needTool } from '../faults/site/run-tool.ts';
import { patientDeadlines } from '../support/deadline-scale.ts';
import { eventually, until } from '../support/eventually.ts';
import { chosenMysqld } from '../support/mysql-server.ts';
import type { PrintedStatus } from './checks.ts';

/** A shell command that was started on a host. */
export interface HostCommand {
  /** Its standard output and standard error so far. */
  readonly output: () => string;
  readonly ended: Promise<number | null>;
  /** Waits until the output matches, and returns the first group. */
  readonly shows: (pattern: RegExp) => Promise<string>;
  readonly kill: (signal: NodeJS.Signals) => void;
}

const program = fileURLToPath(new URL('../../cli/binraft.sh', import.meta.url));

/**
 * Hosts in network namespaces, with binraft installed and an empty working directory. This process
 * reaches each of them without delay, like an application on that host. Needs root.
 */
export class SiteHosts implements AsyncDisposable {
  readonly #directory: string;
  readonly #namespaces: Namespaces;
  readonly #lines: DelayLines;
  readonly #dismissGuard: () => void;
  readonly #nodes = new Map<string, HostCommand>();

  static async create(ids: readonly string[]): Promise<SiteHosts> {
    const run = ownIdentity();
    const directory = mkdtempSync(join(tmpdir(), 'binraft-sites-'));
    saveRunState(run, { folders: [directory], temporary: directory });
    const dismissGuard = startGuard(run);
    for (const name of ['bin', ...ids]) mkdirSync(join(directory, name));
    symlinkSync(program, join(directory, 'bin', 'binraft'));
    return new SiteHosts(directory, await Namespaces.create({ run, ids }), dismissGuard);
  }

  private constructor(directory: string, namespaces: Namespaces, dismissGuard: () => void) {
    this.#directory = directory;
    this.#namespaces = namespaces;
    this.#lines = new DelayLines(namespaces);
    this.#dismissGuard = dismissGuard;
  }

  address(host: string): string {
    return this.#namespaces.host(host);
  }

  path(host: string, file = ''): string {
    return join(this.#directory, host, file);
  }

  start(host: string, command: string): HostCommand {
    const [launcher = '', ...args] = [...this.#namespaces.launcher(host), 'bash', '-c', command];
    const programs = [process.execPath, chosenMysqld].filter((path) => path !== '').map(dirname);
    const PATH = [this.path('bin'), ...programs, process.env['PATH']].join(':');
    const cache = { NODE_COMPILE_CACHE: this.path('compile-cache') };
    const env = { ...cache, ...process.env, ...patientDeadlines, PATH, NO_COLOR: '1' };
    const child = spawn(launcher, args, {
      cwd: this.path(host),
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let output = '';
    let hasEnded = false;
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => {
        output += text;
      });
    const ended = new Promise<number | null>((resolve) => child.once('close', resolve)).finally(
      () => {
        hasEnded = true;
      },
    );
    const shows = async (pattern: RegExp): Promise<string> => {
      await until(() => hasEnded || pattern.test(output), `${command} prints ${pattern}`);
      assert.match(output, pattern);
      return pattern.exec(output)?.[1] ?? '';
    };
    return { output: () => output, ended, shows, kill: (signal) => void child.kill(signal) };
  }

  /** Runs a command that must exit with `status`, and returns its output. */
  async run(host: string, command: string, status = 0): Promise<string> {
    const { ended, output } = this.start(host, command);
    assert.equal(await ended, status, `${command} on ${host}:\n${output()}`);
    return output();
  }

  /** Runs `binraft init` or `binraft invite`, and the printed join command on each guest. */
  async invite(host: string, command: string, guests: readonly string[]): Promise<HostCommand> {
    const inviting = this.start(host, command);
    const token = await inviting.shows(/ join (\S+)\n/);
    await Promise.all(guests.map((guest) => this.run(guest, `binraft join ${token}`)));
    return inviting;
  }

  /** With `zone`, that line is first added to `node.yaml`. */
  startNode(host: string, zone?: string): HostCommand {
    if (zone !== undefined) appendFileSync(this.path(host, 'node.yaml'), `zone: ${zone}\n`);
    const node = this.start(host, 'binraft node');
    this.#nodes.set(host, node);
    return node;
  }

  async stopNode(host: string): Promise<void> {
    this.#nodes.get(host)?.kill('SIGTERM');
    await this.#nodes.get(host)?.ended;
  }

  /** Kills the node, and its MySQL with it. */
  async killNode(host: string): Promise<void> {
    this.#nodes.get(host)?.kill('SIGKILL');
    await this.#nodes.get(host)?.ended;
  }

  /** Waits until the status, as this host sees it, meets a condition. */
  untilStatus(
    host: string,
    what: string,
    isMet: (status: PrintedStatus) => boolean,
  ): Promise<PrintedStatus> {
    const read = async (): Promise<PrintedStatus | null> => {
      const status = JSON.parse(await this.get(host, '/cluster')) as PrintedStatus;
      return isMet(status) ? status : null;
    };
    return eventually(read, what, undefined, 1000);
  }

  /** Reads a route of the admin port from the host itself, which needs no password. */
  get(host: string, route: string): Promise<string> {
    const [launcher = '', ...args] = this.#namespaces.launcher(host);
    const url = `http://${this.address(host)}:7105${route}`;
    return needTool(launcher, [...args, 'curl', '--fail', '--silent', '--noproxy', '*', url]);
  }

  /** Connects to the read-write port as `app`, as soon as that is possible. */
  async connect(host: string): Promise<Connection> {
    const password = readFileSync(this.path(host, 'app.password'), 'utf8').trim();
    const options = { host: this.address(host), port: 7101, user: 'app', password };
    const connection = await eventually(() => createConnection(options), `${host} accepts clients`);
    return connection.on('error', () => undefined);
  }

  /** Puts this round-trip time between hosts of different sites. */
  separate(sites: readonly (readonly string[])[], roundTripMs: number): Promise<void> {
    const link = { traffic: 'everything', lostPermille: 0, delayMs: roundTripMs / 2 } as const;
    const links = sites.flatMap((site) => {
      const others = sites.flat().filter((host) => !site.includes(host));
      return site.flatMap((from) => others.map((to) => ({ ...link, from, to })));
    });
    return this.#lines.apply(links);
  }

  /** Drops all packets between two groups of hosts, until the returned function is called. */
  async cut(hosts: readonly string[], others: readonly string[]): Promise<() => Promise<unknown>> {
    const addresses = `{ ${others.map((host) => this.address(host)).join(', ')} }`;
    const nft = (script: string): Promise<unknown> =>
      Promise.all(hosts.map((host) => this.run(host, `nft -f - <<< '${script}'`)));
    await nft(`table inet cut {
      chain arrivals { type filter hook input priority 0; ip saddr ${addresses} drop; }
      chain departures { type filter hook output priority 0; ip daddr ${addresses} drop; }
    }`);
    return () => nft('delete table inet cut');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await forgetRun(ownIdentity(), { hasVerdict: false });
    this.#dismissGuard();
  }
}
