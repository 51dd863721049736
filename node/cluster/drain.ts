import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import type { SessionDrain } from '../../proxy/session-drain.ts';
import type { DrainState } from './status/node-status.ts';

export interface DrainRequest {
  readonly node: string;
  readonly isDrained: boolean;
  /** False if the switchover must not wait for its target to be warm. */
  readonly isWarmedFirst?: boolean;
}

/** How a request to drain a node, or to put it back into service, ended. */
export interface DrainReport {
  /**
   * `incomplete`: the node is drained, but it still leads or runs commands. `unknown`: the node was
   * asked and did not answer.
   */
  readonly outcome: 'drained' | 'undrained' | 'incomplete' | 'refused' | 'unknown';
  readonly reason: string;
}

/** Whether the node is drained, kept over a restart. */
export interface DrainMark {
  readonly wasSetAtStart: boolean;
  write(isDrained: boolean): Promise<void>;
}

export interface NodeDrainOptions {
  /** How long load balancers need to notice that `/ready` fails. */
  readonly noticeMs: number;
  /** How long transactions may take to finish. */
  readonly deadlineMs: number;
  /** Undefined in the simulation. */
  readonly mark: DrainMark | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * `warm-and-drain` first waits for the successor's cache. `last-chance`: a stop cannot wait any
 * longer, and ends the sessions that are in the way.
 */
export type HandOverCause = 'warm-and-drain' | 'drained' | 'stopping' | 'last-chance';

/** What a drain acts on. */
export interface DrainedParts {
  readonly sessions: Pick<SessionDrain, 'count' | 'leaving' | 'run' | 'resume'>;
  /** Transfers leadership if this node has it. Returns why it still leads; null if it does not. */
  handOver(cause: HandOverCause): Promise<string | null>;
}

/** If `/ready` was not requested for this long, no load balancer needs notice. */
const readyCheckMsMax = 60_000;

/**
 * Takes this node out of service, for `binraft drain` or before a stop: `/ready` fails, leadership
 * moves, load balancers get time to notice, and then the sessions end between their commands.
 */
export class NodeDrain {
  readonly #options: NodeDrainOptions;
  readonly #listeners: (() => void)[] = [];
  #parts: DrainedParts | null = null;
  #isDrained: boolean;
  #isStopping = false;
  #isWritingMark = false;
  #running: AbortController | null = null;
  #isNoticeCertain = false;
  #readyCheckedMs = Number.NEGATIVE_INFINITY;

  constructor(options: NodeDrainOptions) {
    this.#options = options;
    this.#isDrained = options.mark?.wasSetAtStart ?? false;
  }

  get state(): DrainState {
    if (this.#isStopping) return 'stopping';
    return this.#isDrained ? 'drained' : 'none';
  }

  /** Whether a drain or a stop is in progress, which then transfers leadership itself. */
  get isRunning(): boolean {
    return this.#running !== null || this.#isStopping;
  }

  /** Call this once the client ports are open. A node that was drained closes them again. */
  open(parts: DrainedParts): void {
    this.#parts = parts;
    if (this.#isDrained) void this.#drain(parts, 'drained');
  }

  close(): void {
    this.#parts = null;
    this.#running?.abort();
  }

  /** Calls back after `state` has changed. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** For a node that may get all new sessions: it must give notice even while it has none. */
  alwaysGiveNotice(): void {
    this.#isNoticeCertain = true;
  }

  recordReadyCheck(): void {
    this.#readyCheckedMs = this.#options.clock.monotonicMs();
  }

  /** Drains this node, or puts it back into service. It can be repeated. Never rejects. */
  async set(
    isDrained: boolean,
    { isWarmedFirst } = { isWarmedFirst: false },
  ): Promise<DrainReport> {
    const refusal = await this.#keep(isDrained);
    const parts = this.#parts;
    if (refusal !== null) return { outcome: 'refused', reason: refusal };
    if (parts === null || this.#isStopping)
      return { outcome: 'incomplete', reason: 'it is stopping' };
    this.#options.logger.info(isDrained ? 'node-drained' : 'node-undrained');
    for (const listener of this.#listeners) listener();
    if (isDrained) return await this.#drain(parts, isWarmedFirst ? 'warm-and-drain' : 'drained');
    this.#running?.abort();
    parts.sessions.resume();
    return { outcome: 'undrained', reason: 'it takes client sessions' };
  }

  /** Drains this node for a stop, which the next start does not remember. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    if (this.#parts === null) return;
    for (const listener of this.#listeners) listener();
    const { outcome, reason } = await this.#drain(this.#parts, 'stopping');
    this.#options.logger.info('drain-before-stop', { outcome, reason });
  }

  /** Stores the new state. Returns why it cannot; null if it has. */
  async #keep(isDrained: boolean): Promise<string | null> {
    if (this.#parts === null) return 'it is offline; `binraft status` says why';
    if (this.#isStopping) return 'it is stopping';
    if (this.#isWritingMark) return 'another request to drain or undrain it is in progress';
    this.#isWritingMark = true;
    try {
      await this.#options.mark?.write(isDrained);
      this.#isDrained = isDrained;
      return null;
    } catch (thrown) {
      return `it cannot write to its data directory: ${messageOf(thrown)}`;
    } finally {
      this.#isWritingMark = false;
    }
  }

  /** A later request takes the place of one that is in progress. */
  async #drain(
    parts: DrainedParts,
    cause: Exclude<HandOverCause, 'last-chance'>,
  ): Promise<DrainReport> {
    const { sessions } = parts;
    const running = new AbortController();
    const { signal } = running;
    this.#running?.abort();
    this.#running = running;
    try {
      const needsNotice = sessions.count > 0 || this.#isNoticeCertain;
      const notice = needsNotice ? this.#giveNotice(signal) : null;
      let stillLeads = await parts.handOver(cause);
      await notice;
      const isStop = cause === 'stopping';
      const hadSessions = sessions.count > 0 || (isStop && sessions.leaving > 0);
      await sessions.run(this.#options.deadlineMs, signal);
      if (signal.aborted) return { outcome: 'incomplete', reason: 'a later request took over' };
      // A session may have been in the way. Only a stop also ends those of other nodes.
      if (stillLeads !== null && hadSessions)
        stillLeads = await parts.handOver(isStop ? 'last-chance' : 'drained');
      return reportOf(stillLeads, sessions.count);
    } finally {
      if (this.#running === running) this.#running = null;
    }
  }

  async #giveNotice(signal: AbortSignal): Promise<void> {
    const { clock, noticeMs } = this.#options;
    if (clock.monotonicMs() - this.#readyCheckedMs > readyCheckMsMax) return;
    await clock.delay(noticeMs, { signal }).catch(() => undefined);
  }
}

function reportOf(stillLeads: string | null, sessions: number): DrainReport {
  const pending = [
    ...(stillLeads === null ? [] : [`it still leads: ${stillLeads}`]),
    ...(sessions === 0 ? [] : [`sessions whose commands still run: ${sessions}`]),
  ];
  return pending.length === 0
    ? { outcome: 'drained', reason: 'it has no client sessions, and does not lead' }
    : { outcome: 'incomplete', reason: pending.join('; ') };
}
