import type { Clock } from '../../../base/clock.ts';
import { messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import { type ScheduledTask, schedule } from '../../../base/scheduler.ts';
import type { ConnectedServer } from './connected-server.ts';
import { CommitProgress } from './core/commit-progress.ts';
import type { ServerFinding } from './core/reaction-policy.ts';

interface CommitWatchContext {
  readonly clock: Clock;
  readonly isWritable: () => boolean;
  readonly isDiskUnwell: () => boolean;
  readonly report: (finding: ServerFinding) => void;
}

/**
 * Watches whether the commits of a primary end. A query and a probe of the disk can both succeed
 * while no commit does. A server that is seen to commit is not asked.
 */
export class CommitWatch {
  readonly progress: CommitProgress = new CommitProgress();
  readonly #server: ConnectedServer;
  readonly #context: CommitWatchContext;
  #appliedIndex = 0;

  constructor(server: ConnectedServer, context: CommitWatchContext) {
    this.#server = server;
    this.#context = context;
  }

  start(): ScheduledTask {
    return schedule(this.#context, 'commits', {
      run: () => this.#poll(),
      isUrgent: () => this.progress.isAnyWaiting,
    });
  }

  async #poll(): Promise<void> {
    const { clock, isWritable, isDiskUnwell, report } = this.#context;
    const { admin, appliedIndex, intake } = this.#server;
    const isCurrent = (): boolean => isWritable() && admin === this.#server.admin;
    const hasCommitted = appliedIndex !== this.#appliedIndex;
    this.#appliedIndex = appliedIndex;
    try {
      const waits = isCurrent() && !hasCommitted ? await admin?.commitWaits() : null;
      if (!waits || !isCurrent()) return this.progress.forget();
      this.progress.observe({
        ...waits,
        atMs: clock.monotonicMs(),
        isLogBusy: intake?.isWaitingForLog === true,
        isDiskUnwell: isDiskUnwell(),
      });
    } catch (thrown) {
      endOnAssertion(thrown);
      this.progress.forget();
      if (isCurrent())
        report({ kind: 'housekeeping', reason: `monitoring failed: ${messageOf(thrown)}` });
    }
  }
}
