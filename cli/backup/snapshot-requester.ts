import { messageOf } from '../../base/errors.ts';
import { endOnAssertion } from '../../base/fatal.ts';
import { runSnapshot, type SnapshotShell } from '../snapshot/request-snapshot.ts';
import type { LogNode } from './cluster-log.ts';

const pauseMsMin = 5000;
const pauseMsMax = 3_600_000;
/** A failure may have cost a whole copy, so the next request waits this many times as long. */
const pauseFactor = 4;

/** Has the cluster take the snapshots that a backup needs, since most nodes keep none. */
export class SnapshotRequester {
  readonly #shell: SnapshotShell;
  #failure: { readonly reason: string; readonly untilMs: number } | null = null;

  constructor(shell: SnapshotShell) {
    this.#shell = shell;
  }

  /** Resolves to null once a node has the snapshot, and otherwise to the reason why none has. */
  async request({ address }: LogNode, signal: AbortSignal): Promise<string | null> {
    const { clock } = this.#shell;
    const begunMs = clock.monotonicMs();
    if (this.#failure !== null && begunMs < this.#failure.untilMs) return this.#failure.reason;
    try {
      await runSnapshot(address, null, { ...this.#shell, signal });
      this.#failure = null;
      return null;
    } catch (thrown) {
      endOnAssertion(thrown);
      const nowMs = clock.monotonicMs();
      const pauseMs = Math.max(pauseMsMin, pauseFactor * (nowMs - begunMs));
      const untilMs = nowMs + Math.min(pauseMsMax, pauseMs);
      this.#failure = { reason: messageOf(thrown), untilMs };
      return this.#failure.reason;
    }
  }
}
