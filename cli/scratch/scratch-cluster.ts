import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { SystemClock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { OperationalError } from '../../base/errors.ts';
import { FatalError } from '../../base/fatal.ts';
import { programPath } from '../../base/program-path.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { youngGenerationFlags } from '../../node/heap-growth.ts';
import { NodeChild } from '../up/node-child.ts';
import { eventually } from './eventually.ts';
import type { ScratchFiles, ScratchNode } from './scratch-files.ts';
import { hasRole, statuses } from './serving-leader.ts';
import type { SqlTarget } from './sql-target.ts';

export interface ScratchHooks {
  /** Receives the stages of each node's start. */
  onProgress?(text: string): void;
  /** Receives a line when a node process exits or is back. */
  onLine?(line: string): void;
  /** Runs when the cluster is disposed of, after its node processes have exited. */
  cleanUp?(): Promise<void>;
}

const main = programPath(import.meta.url, '../main');
const statusTimeoutMs = scaledDeadline(2000);
/** Up to five servers initialise their data directories, on a machine that may be busy. */
const readyTimeoutMs = scaledDeadline(300_000);

/** The node processes of a temporary cluster. They are restarted as under `binraft up`. */
export class ScratchCluster<Node extends ScratchNode = ScratchNode> implements AsyncDisposable {
  nodes: readonly Node[];
  readonly appUser = 'app';
  readonly appPassword: string;
  readonly adminPassword: string;
  readonly #hooks: ScratchHooks;
  readonly #supervisors = new Map<string, NodeChild>();
  readonly #processes = new Map<string, ChildProcess>();
  /** The nodes that stay down, each with its error, or with null if it was stopped. */
  readonly #down = new Map<string, OperationalError | null>();

  constructor(files: ScratchFiles<Node>, hooks: ScratchHooks) {
    this.nodes = files.nodes;
    this.appPassword = files.appPassword;
    this.adminPassword = files.adminPassword;
    this.#hooks = hooks;
  }

  get target(): SqlTarget {
    const addresses = this.nodes.map(({ host, readWritePort: port }) => ({ host, port }));
    return { addresses, user: this.appUser, password: this.appPassword, authority: null };
  }

  /** The members that were stopped, or that exited with a permanent error. */
  get givenUp(): readonly string[] {
    return this.nodes.map(({ id }) => id).filter((id) => this.#down.has(id));
  }

  /** Starts all nodes, and waits until one is the primary and the others are its replicas. */
  async open(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    for (const { id } of this.nodes) this.start(id);
    const isOver = async (): Promise<true | null> =>
      signal.aborted || this.#down.size > 0 || (await this.#isServing()) || null;
    await eventually(isOver, 'the cluster serves', readyTimeoutMs).catch((cause: unknown) => {
      const message = `the scratch cluster was not ready after ${readyTimeoutMs / 1000} s; \`binraft doctor\` checks this host`;
      throw new FatalError('START_TIMEOUT', message, { cause });
    });
    signal.throwIfAborted();
    const [failure] = this.#down.values();
    if (failure) throw failure;
  }

  node(id: string): Node {
    const found = this.nodes.find((node) => node.id === id);
    if (found === undefined) throw new Error(`no node ${id}`);
    return found;
  }

  /** Null if the node does not answer in time. */
  async status(id: string): Promise<NodeStatus | null> {
    const { host, adminPort } = this.node(id);
    try {
      const signal = AbortSignal.timeout(statusTimeoutMs);
      const response = await fetch(`http://${host}:${adminPort}/status`, { signal });
      return response.ok ? ((await response.json()) as NodeStatus) : null;
    } catch {
      return null;
    }
  }

  /** Null while the node process is not running. */
  nodePid(id: string): number | null {
    const child = this.#processes.get(id);
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return null;
    return child.pid ?? null;
  }

  logOf(id: string): string {
    return readFileSync(this.node(id).logPath, 'utf8');
  }

  start(id: string): void {
    const { onProgress, onLine } = this.#hooks;
    const supervisor = new NodeChild(
      this.node(id),
      new SystemClock(),
      {
        onProgress: (_node, text) => onProgress?.(text),
        onWait: (_node, code, message) => onLine?.(`${id} waits: ${code}: ${message}`),
        onReturn: () => onLine?.(`${id} is back`),
        onRestart: (_node, why) => onLine?.(`${id} died (${why}); starting it again`),
        onFatal: (_node, code, message) => {
          this.#down.set(id, new OperationalError(code, `${id}: ${message}`));
          onLine?.(`${id} stopped, and will not be restarted: ${code}: ${message}`);
        },
      },
      ({ configPath }, log) => {
        const args = [...youngGenerationFlags, main, 'node', '--config', configPath];
        // In a process group of its own, the node does not get the terminal's Ctrl-C.
        const child = this.spawn(id, args, { stdio: ['ignore', log, log, 'ipc'], detached: true });
        this.#processes.set(id, child);
        return child;
      },
    );
    this.#down.delete(id);
    this.#supervisors.set(id, supervisor);
    supervisor.start();
  }

  /** Asks the node to stop, and kills it once it is silent for `stallMs`. It is not restarted. */
  async stop(id: string, stallMs: number): Promise<void> {
    await this.#supervisors.get(id)?.stop(stallMs);
    this.#down.set(id, null);
  }

  /** Kills the node process. It is not restarted. */
  async kill(id: string): Promise<void> {
    this.#processes.get(id)?.kill('SIGKILL');
    await this.stop(id, 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map(({ id }) => this.kill(id)));
    await this.#hooks.cleanUp?.();
  }

  /** Tests override this to start a node in a network namespace, or with a wrong clock. */
  protected spawn(_id: string, args: readonly string[], options: SpawnOptions): ChildProcess {
    return spawn(process.execPath, args, options);
  }

  async #isServing(): Promise<boolean> {
    const all = await statuses(this);
    return (
      all.filter(hasRole).length === this.nodes.length &&
      all.some(({ proxy, mysql }) => proxy.isGateOpen && mysql.health === 'ok')
    );
  }
}
