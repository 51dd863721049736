import { type ChildProcess, spawn } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Random } from '../../../base/random.ts';
import type { NodeStatus } from '../../../cluster/status/node-status.ts';
import type { SiteNode } from '../../faults/site/cluster-files.ts';
import { descendantsOf, kill, killAndAwait, pause } from '../../support/processes.ts';
import type { Volume } from './volume.ts';

const main = fileURLToPath(new URL('../../../cli/main.ts', import.meta.url));
/** Node writes its compile cache at the exit, which a node that loses power never reaches. */
const keepCompiled =
  'data:text/javascript,import { flushCompileCache } from "node:module"; setTimeout(flushCompileCache, 5000).unref()';
const pageBytes = 4096;

/** A machine with one node, whose whole data directory is on a volume of its own. */
export class Host {
  readonly node: SiteNode;
  readonly #volume: Volume;
  /** Not on the volume, so that it loses nothing. */
  readonly #logPath: string;
  readonly #data: string;
  #child: ChildProcess | null = null;
  #frozen: readonly number[] = [];

  constructor(node: SiteNode, volume: Volume) {
    this.node = node;
    this.#volume = volume;
    this.#logPath = `${node.directory}.log`;
    this.#data = join(node.directory, 'mysql', 'data');
  }

  start(): void {
    const log = fs.openSync(this.#logPath, 'a');
    const command = [
      process.execPath,
      '--import',
      keepCompiled,
      main,
      'node',
      '--config',
      this.node.configPath,
    ];
    this.#child = spawn('setpriv', ['--pdeathsig', 'KILL', ...command], {
      stdio: ['ignore', log, log],
      // Most of a start would otherwise go into stripping types.
      env: { NODE_COMPILE_CACHE: join(dirname(this.#logPath), 'compiled'), ...process.env },
    });
    fs.closeSync(log);
  }

  async status(): Promise<NodeStatus> {
    const url = `http://${this.node.host}:${this.node.adminPort}/status`;
    const response = await fetch(url, { signal: AbortSignal.timeout(2000) });
    return (await response.json()) as NodeStatus;
  }

  /** How many lines of the node's log match. */
  count(pattern: RegExp): number {
    const lines = fs.readFileSync(this.#logPath, 'utf8').split('\n');
    return lines.filter((line) => pattern.test(line)).length;
  }

  /** The moment of the cut: the node and its MySQL do nothing more. */
  async freeze(): Promise<void> {
    const pid = this.#child?.pid;
    if (pid === undefined) return;
    kill(pid, 'SIGSTOP');
    this.#frozen = [pid, ...descendantsOf(pid)];
    await Promise.all(this.#frozen.map(pause));
  }

  /**
   * Ends the frozen processes and loses what they had not synced. The kernel may have written the
   * binlog or the redo log by itself, so chance decides for each. Answers the lost binlog bytes.
   */
  async losePower(random: Random): Promise<number> {
    const binlog = this.#newestBinlog();
    const before = sizeOf(binlog);
    const redo = join(this.#data, '#innodb_redo');
    if (random.below(0, 2) === 0 && before > 0) sync(binlog);
    if (random.below(0, 3) === 0) for (const name of fs.readdirSync(redo)) sync(join(redo, name));
    await this.#volume.losePower();
    await Promise.all(this.#frozen.map(killAndAwait));
    await this.#volume.unmount();
    await this.#volume.mount();
    if (random.below(0, 3) === 0) blankPage(this.#newestBinlog(), random);
    return before - sizeOf(binlog);
  }

  async remove(): Promise<void> {
    await this.freeze();
    await Promise.all(this.#frozen.map(killAndAwait));
    await this.#volume.unmount();
  }

  #newestBinlog(): string {
    const names = fs.readdirSync(this.#data).filter((name) => /^binlog\.\d+$/.test(name));
    return join(this.#data, names.sort().at(-1) ?? 'binlog.000001');
  }
}

function sizeOf(path: string): number {
  return fs.statSync(path, { throwIfNoEntry: false })?.size ?? 0;
}

function sync(path: string): void {
  const file = fs.openSync(path, 'r');
  fs.fdatasyncSync(file);
  fs.closeSync(file);
}

/** Other file systems than ext4 can keep the length of a file and lose a page of it. */
function blankPage(path: string, random: Random): void {
  const pages = Math.floor(sizeOf(path) / pageBytes);
  if (pages < 2) return;
  const file = fs.openSync(path, 'r+');
  fs.writeSync(file, new Uint8Array(pageBytes), 0, pageBytes, random.below(1, pages) * pageBytes);
  fs.closeSync(file);
}
