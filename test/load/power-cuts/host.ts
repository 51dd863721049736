import { type ChildProcess, spawn } from 'node:child_process';
import { on } from 'node:events';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { crc32 } from 'node:zlib';
import type { Random } from '../../../base/random.ts';
import type { NodeStatus } from '../../../node/cluster/status/node-status.ts';
import type { SiteNode } from '../../faults/site/cluster-files.ts';
import { descendantsOf, kill, killAndAwait, pause } from '../../support/processes.ts';
import type { Volume } from '../../support/volume.ts';

const waitingNode = fileURLToPath(new URL('waiting-node.ts', import.meta.url));
/**
 * Each thread writes its compile cache at the exit, which a node that loses power never reaches.
 */
const keepCompiled =
  'data:text/javascript,import { flushCompileCache } from "node:module"; setInterval(flushCompileCache, 3000).unref()';
const logLinesShown = 15;
const pageBytes = 4096;
const binlogName = /^binlog\.\d+$/;

/** Which files had bytes before a power cut that they do not have after it. */
export interface Loss {
  readonly binlog: boolean;
  readonly redoLog: boolean;
}

/** A machine with one node, whose whole data directory is on a volume of its own. */
export class Host {
  readonly node: SiteNode;
  readonly #volume: Volume;
  /** Not on the volume, so that it loses nothing. */
  readonly #logPath: string;
  readonly #data: string;
  #child: ChildProcess | null = null;
  /** The process for the next start, which loads its code meanwhile. */
  #next: ChildProcess | null = null;
  #frozen: readonly number[] = [];

  constructor(node: SiteNode, volume: Volume) {
    this.node = node;
    this.#volume = volume;
    this.#logPath = `${node.directory}.log`;
    this.#data = join(node.directory, 'mysql', 'data');
  }

  start(): void {
    this.#child = this.#next ?? this.#spawn();
    this.#child.stdin?.end('\n');
    this.#next = this.#spawn();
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

  /** The node's state and the end of its log, for the report of a failure. */
  async describe(): Promise<string> {
    const state = await this.status().then(
      ({ raft, mysql }) =>
        `${raft.role} in term ${raft.term}, MySQL ${mysql.role} (${mysql.health}), applied ${mysql.appliedIndex} of ${raft.commitIndex}`,
      () => 'does not answer',
    );
    const lines = fs.readFileSync(this.#logPath, 'utf8').split('\n').slice(-logLinesShown);
    return [`${this.node.id}: ${state}`, ...lines].join('\n');
  }

  /** The moment of the cut: the node and its MySQL do nothing more. */
  async freeze(): Promise<void> {
    const pid = this.#child?.pid;
    if (pid === undefined || !fs.existsSync(`/proc/${pid}`)) return;
    kill(pid, 'SIGSTOP');
    // MySQL syncs in the background, so it must not run on while all processes are searched.
    const children = fs.readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8');
    for (const child of children.match(/\d+/g) ?? []) kill(Number(child), 'SIGSTOP');
    await nextTurn();
    this.#frozen = [pid, ...descendantsOf(pid)];
    await Promise.all(this.#frozen.map(pause));
  }

  /** Stops MySQL as soon as it creates its next binlog file, in the middle of the rotation. */
  async freezeInRotation(): Promise<void> {
    const { pid } = (await this.status()).mysql;
    const before = this.newestBinlog();
    const watcher = fs.watch(this.#data);
    try {
      for await (const [, name] of on(watcher, 'change', { signal: AbortSignal.timeout(240_000) }))
        if (binlogName.test(name) && name > before) break;
      if (pid !== null) kill(pid, 'SIGSTOP');
    } finally {
      watcher.close();
    }
  }

  /**
   * Ends the frozen processes and loses what they had not synced. The kernel may have written the
   * binlog or the redo log by itself, so chance decides for each.
   */
  async losePower(random: Random): Promise<Loss> {
    const binlog = join(this.#data, this.newestBinlog());
    const binlogBytes = sizeOf(binlog);
    const redoLog = this.#redoChecksum();
    if (random.below(0, 2) === 0 && binlogBytes > 0) sync(binlog);
    if (random.below(0, 4) === 0) for (const path of this.#redoFiles()) sync(path);
    await this.#volume.losePower();
    await Promise.all(this.#frozen.map(killAndAwait));
    await this.#volume.unmount();
    await this.#volume.mount();
    const loss = {
      binlog: sizeOf(binlog) < binlogBytes,
      redoLog: this.#redoChecksum() !== redoLog,
    };
    if (random.below(0, 3) === 0) blankPage(join(this.#data, this.newestBinlog()), random);
    return loss;
  }

  async remove(): Promise<void> {
    this.#next?.kill('SIGKILL');
    await this.freeze();
    await Promise.all(this.#frozen.map(killAndAwait));
    await this.#volume.unmount();
  }

  newestBinlog(): string {
    const names = fs.readdirSync(this.#data).filter((name) => binlogName.test(name));
    return names.sort().at(-1) ?? 'binlog.000001';
  }

  #spawn(): ChildProcess {
    const log = fs.openSync(this.#logPath, 'a');
    const command = [process.execPath, '--import', keepCompiled, waitingNode, this.node.configPath];
    const child = spawn('setpriv', ['--pdeathsig', 'KILL', ...command], {
      stdio: ['pipe', log, log],
      // In a session of its own, as `binraft up` starts a node.
      detached: true,
      // Most of the loading would otherwise go into stripping types.
      env: { NODE_COMPILE_CACHE: join(dirname(this.#logPath), 'compiled'), ...process.env },
    });
    fs.closeSync(log);
    return child;
  }

  /** Without the spare files, whose names end in `_tmp`. */
  #redoFiles(): string[] {
    const directory = join(this.#data, '#innodb_redo');
    const names = fs.readdirSync(directory).filter((name) => /\d$/.test(name));
    return names.sort().map((name) => join(directory, name));
  }

  #redoChecksum(): number {
    return this.#redoFiles().reduce((sum, path) => crc32(fs.readFileSync(path), sum), 0);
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
