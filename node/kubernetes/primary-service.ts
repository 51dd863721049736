import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { type CheckReporting, RepeatedCheck } from '../../base/failing-checks.ts';
import type { Logger } from '../../base/logger.ts';
import type { Raft, RaftStatus } from '../../raft/raft-api.ts';
import type { NodeDrain } from '../cluster/drain.ts';
import type { SeenService } from './service-api.ts';

const retryMs = 1000;
/** A new leader has this long to select itself, before another node selects all pods. */
const successorMs = 1000;
/** Limits the requests if something else keeps changing the Service, or ends each watch at once. */
const restMs = 250;

export type ReadService = (signal: AbortSignal) => Promise<SeenService>;

export interface PrimaryServiceOptions extends CheckReporting {
  /** The name of this node, and of its pod. */
  readonly self: string;
  readonly read: ReadService;
  readonly raft: Pick<Raft, 'readIndexOfLeader'> & {
    readonly status: Pick<RaftStatus, 'leaderId'>;
  };
  readonly drain: Pick<NodeDrain, 'state'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Standing {
  readonly self: string;
  readonly leaderId: string | null;
  readonly isInService: boolean;
}

/**
 * The pod that the Service should select, as far as one node can tell; null for all ready pods.
 * Only the leader names a pod, because it alone knows at once that its ports will close. Pure.
 */
export function podToSelect(
  selected: string | null,
  { self, leaderId, isInService }: Standing,
): string | null {
  if (leaderId === self) return isInService ? self : null;
  if (selected === self) return null;
  return leaderId === null || leaderId === selected ? selected : null;
}

/**
 * Keeps a Service of Kubernetes pointed at the leader, which holds sessions until its MySQL is the
 * primary. Nothing waits for this, and no guarantee depends on it, because any node forwards.
 */
export class PrimaryService {
  readonly #options: PrimaryServiceOptions;
  readonly #check: RepeatedCheck;
  #standing: Standing | null = null;
  #running: AbortController | null = null;
  #isClosed = false;

  constructor(options: PrimaryServiceOptions) {
    this.#options = options;
    this.#check = new RepeatedCheck('the update of the primary Service', retryMs, options);
  }

  /** Call this when the leader or the state of the drain may have changed. */
  update(): void {
    const { self, raft, drain } = this.#options;
    const now = { self, leaderId: raft.status.leaderId, isInService: drain.state === 'none' };
    const before = this.#standing;
    if (this.#isClosed) return;
    if (before?.leaderId === now.leaderId && before.isInService === now.isInService) return;
    this.#standing = now;
    this.#running?.abort();
    this.#running = new AbortController();
    // It rejects when it is aborted.
    this.#keep(now, this.#running.signal).catch(() => undefined);
  }

  close(): void {
    this.#isClosed = true;
    this.#running?.abort();
  }

  async #keep(standing: Standing, signal: AbortSignal): Promise<never> {
    const { clock, logger } = this.#options;
    for (;;) {
      try {
        await this.#correct(standing, signal);
      } catch (thrown) {
        signal.throwIfAborted();
        const reason = messageOf(thrown);
        if (this.#check.failed(reason)) logger.warn('primary-service-failed', { reason });
        await clock.delay(retryMs, { signal });
      }
    }
  }

  /** Changes the Service if it is wrong, and otherwise waits until somebody else changes it. */
  async #correct(standing: Standing, signal: AbortSignal): Promise<void> {
    const { read, raft, clock, logger } = this.#options;
    const service = await read(signal);
    const pod = podToSelect(service.pod, standing);
    if (pod === service.pod) {
      this.#check.forget();
      await service.changed();
      return await clock.delay(restMs, { signal });
    }
    if (pod === null) await clock.delay(successorMs, { signal });
    // A node that has missed an election must not undo the work of the new leader.
    if (service.pod !== standing.self) await raft.readIndexOfLeader();
    signal.throwIfAborted();
    if (await service.select(pod)) logger.info('primary-service-changed', { pod });
    await clock.delay(restMs, { signal });
  }
}
