import type { Logger } from '../base/logger.ts';
import type { MySqlServer, ServerActivity } from '../mysql-bridge/server/mysql-server.ts';
import type { StopObserver } from './cluster/successor-wait.ts';

export interface StopOptions {
  /** Do not hand over or drain first: the whole cluster stops, or this node has failed. */
  readonly skipHandover: boolean;
  /** The node has failed already. Errors while closing are logged, and do not hide that failure. */
  readonly isBroken: boolean;
}

/** The parts of a node whose shutdown takes longer the more sessions and data it has. */
export interface SlowParts {
  readonly server: Pick<MySqlServer, 'activity' | 'kill'>;
  /** The number of sessions that have yet to move to a new primary; 0 while this is the primary. */
  leavingSessions(): number;
  /** See `SuccessorWait`. */
  awaitSuccessor(observer: StopObserver): Promise<void>;
}

/**
 * Collects what a node has opened, and closes it in reverse order. The caller creates it before
 * the node starts, so that a start that fails halfway is undone in the same way.
 */
export class Lifetime {
  readonly #logger: Logger;
  readonly #closers: (() => Promise<void> | void)[] = [];
  readonly #drains: (() => Promise<void>)[] = [];
  #slowParts: SlowParts | null = null;
  #closed: Promise<void> | null = null;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  defer(close: () => Promise<void> | void): void {
    this.#closers.push(close);
  }

  /** Closes `part` with the node, and returns it. */
  own<Part extends { close(): Promise<void> | void }>(part: Part): Part {
    this.defer(() => part.close());
    return part;
  }

  /** Opens `part`, and closes it with the node if it did open. */
  async open(part: { open(): Promise<unknown>; close(): Promise<void> }): Promise<void> {
    await part.open();
    this.own(part);
  }

  /** Each `drain` runs in turn before anything is closed, unless the stop has `skipHandover`. */
  drainFirst(drain: () => Promise<void>): void {
    this.#drains.push(drain);
  }

  attach(parts: SlowParts): void {
    this.#slowParts = parts;
  }

  get serverActivity(): ServerActivity | null {
    return this.#slowParts?.server.activity ?? null;
  }

  /** Changes while `close` makes progress. A server that shuts down has a deadline of its own. */
  get closeProgress(): string {
    const activity = this.serverActivity;
    if (activity?.phase === 'stopping') return `server ${activity.seconds}`;
    return `parts ${this.#closers.length}, sessions ${this.#slowParts?.leavingSessions() ?? 0}`;
  }

  /** Call this before the `close` of a planned stop. The node runs as usual meanwhile. */
  async awaitSuccessor(observer: StopObserver): Promise<void> {
    await this.#slowParts?.awaitSuccessor(observer);
  }

  /**
   * Shuts the node down. It first hands over and ends its sessions, unless `skipHandover` is set.
   */
  close(options: StopOptions): Promise<void> {
    this.#closed ??= this.#close(options);
    return this.#closed;
  }

  /** Sends SIGKILL to mysqld, for when `close` hangs. */
  async killServer(): Promise<void> {
    await this.#slowParts?.server.kill();
  }

  async #close({ skipHandover, isBroken }: StopOptions): Promise<void> {
    if (!skipHandover) for (const drain of this.#drains) await drain();
    const failures: unknown[] = [];
    // A part that fails to close must not keep the others open.
    for (let close = this.#closers.pop(); close !== undefined; close = this.#closers.pop()) {
      try {
        await close();
      } catch (thrown) {
        this.#logger.warn('close-failed', { reason: String(thrown) });
        failures.push(thrown);
      }
    }
    if (failures.length > 0 && !isBroken) throw failures[0];
  }
}
