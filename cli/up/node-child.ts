import { type ChildProcess, spawn } from 'node:child_process';
import { assertNever } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { FatalReason } from '../../base/fatal.ts';
import { programPath } from '../../base/program-path.ts';
import { whileProgressing } from '../../base/progress-deadline.ts';
import { RestartDelay } from '../../base/restart-delay.ts';
import { youngGenerationFlags } from '../../node/heap-growth.ts';
import type { LocalNode } from '../setup/local-cluster.ts';
import { NodeLog } from './node-log.ts';

/** A message from a node process to its parent. */
export type ChildMessage =
  | { readonly kind: 'progress'; readonly text: string }
  /** All its listeners are open. */
  | { readonly kind: 'open' }
  /** Sent every second while the node shuts down. The node itself gives up if that stalls. */
  | { readonly kind: 'stopping' }
  /** The node cannot run now, and resumes by itself when the cause is gone. */
  | { readonly kind: 'waiting'; readonly code: string; readonly message: string }
  | { readonly kind: 'fatal'; readonly code: string; readonly message: string };

/** A message from the parent to a node process. */
export interface ParentMessage {
  /** The whole cluster stops: do not hand leadership over first. */
  readonly kind: 'stop-cluster';
}

export interface NodeChildEvents {
  onProgress(node: LocalNode, text: string): void;
  /** The process exited with a permanent error, and will not be restarted. */
  onFatal(node: LocalNode, code: string, message: string): void;
  onRestart(node: LocalNode, why: string): void;
  /** The process is running, and waits for a temporary fault to clear. */
  onWait(node: LocalNode, code: string, message: string): void;
  /** A node that died, or waited, is open again. */
  onReturn(node: LocalNode): void;
}

/** The node is restarted after these faults, because they may be transient. */
const transientReasons: readonly string[] = [
  'DISK_FULL',
  'LOG_STORE_FAILED',
  'SNAPSHOT_STUCK',
  'START_TIMEOUT',
  'DATA_IN_USE',
];

/** Starts the process of a node, which writes to the open file `log`. */
export type SpawnNode = (node: LocalNode, log: number) => ChildProcess;

/** How a node process exited. */
interface Exit {
  readonly why: string;
  readonly status: number | null;
  readonly startedMs: number;
}

/** One node of a local cluster as a process of its own, started again when it dies. */
export class NodeChild {
  readonly node: LocalNode;
  readonly #clock: Clock;
  readonly #events: NodeChildEvents;
  readonly #startProcess: SpawnNode;
  #child: ChildProcess | null = null;
  #isStopping = false;
  #stopReports = 0;
  #hasDied = false;
  /** The node once had its ports, so a taken port is probably held by its exiting predecessor. */
  #wasOpen = false;
  #isGivenUp = false;
  readonly #restartDelay = new RestartDelay();
  readonly #log: NodeLog;
  #fatal: { readonly code: string; readonly message: string } | null = null;
  readonly #restartWait = new AbortController();

  constructor(
    node: LocalNode,
    clock: Clock,
    events: NodeChildEvents,
    startProcess: SpawnNode = spawnNode,
  ) {
    this.node = node;
    this.#startProcess = startProcess;
    this.#clock = clock;
    this.#events = events;
    this.#log = new NodeLog(node.logPath, clock);
  }

  /** Whether the node exited with a permanent error, and stays down. */
  get isGivenUp(): boolean {
    return this.#isGivenUp;
  }

  start(): void {
    this.#fatal = null;
    const startedMs = this.#clock.monotonicMs();
    const child = this.#log.lend((log) => this.#startProcess(this.node, log));
    this.#child = child;
    child.on('message', (message) => this.#receive(message as ChildMessage));
    child.once('error', (error) => this.#exited({ why: error.message, status: null, startedMs }));
    child.once('exit', (status, signal) => {
      const why = signal === null ? `exit status ${status}` : `signal ${signal}`;
      this.#exited({ why, status, startedMs });
    });
  }

  /** Asks the node to stop with the whole cluster, and kills it once it is silent for `stallMs`. */
  async stop(stallMs: number): Promise<void> {
    this.#isStopping = true;
    this.#restartWait.abort();
    this.#log.close();
    const child = this.#child;
    if (child === null) return;
    const gone = new Promise<void>((resolve) => child.once('exit', () => resolve()));
    if (child.connected)
      child.send({ kind: 'stop-cluster' } satisfies ParentMessage, () => undefined);
    const progress = (): number | null => this.#stopReports || null;
    if (await whileProgressing(gone, { stallMs, progress, clock: this.#clock })) return;
    child.kill('SIGKILL');
    await gone;
  }

  #receive(message: ChildMessage): void {
    switch (message.kind) {
      case 'progress':
        this.#events.onProgress(this.node, message.text);
        break;
      case 'open':
        this.#wasOpen = true;
        if (this.#hasDied) this.#events.onReturn(this.node);
        this.#hasDied = false;
        break;
      case 'stopping':
        this.#stopReports += 1;
        break;
      case 'waiting':
        this.#hasDied = true;
        this.#events.onWait(this.node, message.code, message.message);
        break;
      case 'fatal':
        this.#fatal = message;
        break;
      default:
        assertNever(message);
    }
  }

  #exited({ why, status, startedMs }: Exit): void {
    if (this.#child === null) return;
    this.#child = null;
    if (this.#isStopping) return;
    const fatal = this.#fatal ?? this.#fatalOf(status);
    if (fatal !== null && fatal.code in FatalReason && !this.#isTransient(fatal.code)) {
      this.#isGivenUp = true;
      this.#events.onFatal(this.node, fatal.code, fatal.message);
      return;
    }
    this.#hasDied = true;
    this.#events.onRestart(this.node, fatal === null ? why : `${why}: ${fatal.message}`);
    this.#startLater(this.#restartDelay.after(this.#clock.monotonicMs() - startedMs));
  }

  #isTransient(code: string): boolean {
    return transientReasons.includes(code) || (this.#wasOpen && code === 'PORT_TAKEN');
  }

  /**
   * Derives the error from the exit status, if the process ended before it could report one, as
   * with an unreadable configuration.
   */
  #fatalOf(status: number | null): { readonly code: string; readonly message: string } | null {
    const found = Object.entries(FatalReason).find(([, reasonStatus]) => reasonStatus === status);
    if (found === undefined) return null;
    return { code: found[0], message: `see ${this.node.logPath}` };
  }

  #startLater(delayMs: number): void {
    this.#clock.delay(delayMs, { signal: this.#restartWait.signal }).then(
      () => this.#startAgain(),
      // Aborted: all nodes stop.
      () => undefined,
    );
  }

  /** Opening the log file may fail temporarily, and is retried like any other failure. */
  #startAgain(): void {
    try {
      this.start();
    } catch (thrown) {
      this.#events.onRestart(this.node, messageOf(thrown));
      this.#startLater(this.#restartDelay.after(0));
    }
  }
}

function spawnNode(node: LocalNode, log: number): ChildProcess {
  const main = programPath(import.meta.url, '../main');
  // In its own process group, the node does not get Ctrl-C. The parent stops the nodes gracefully.
  const args = [...youngGenerationFlags, main, 'node', '--config', node.configPath];
  return spawn(process.execPath, args, {
    stdio: ['ignore', log, log, 'ipc'],
    detached: true,
  });
}
