import { assert, assertNever } from '../../../../base/assert.ts';
import { hasServer } from './role-servers.ts';
import type {
  LeadershipView,
  RebuildCause,
  RoleEffect,
  RoleInput,
  RoleState,
  RoleTask,
} from './role-types.ts';
import { rebuildCauseOf } from './role-types.ts';

/** Ticks of 100 ms. A server that keeps failing is tried again after 0.2, 0.4, … 10 s. */
export const backOffTicksMin = 2;
export const backOffTicksMax = 100;
/**
 * A server that stayed up this long is healthy again: the next failure starts from the shortest
 * back-off.
 */
export const healthyTicks = 300;
/** The delay before a failed write of the rebuild mark is retried. */
export const markRetryTicks = 10;

/** Returns the term in which the server is or may be writable, or null in any other role. */
export function writableTerm(state: RoleState): number | null {
  switch (state.kind) {
    case 'taking-over':
    case 'primary':
    case 'quiescing':
    case 'handing-over':
    case 'resuming':
      return state.term;
    default:
      return null;
  }
}

/**
 * Decides whether this node's MySQL is primary, replica, or down. It is pure: `step` takes an input
 * and returns effects.
 *
 * Invariants:
 * - The gate is open only in `primary` and `quiescing`, and only in the term in which the node
 *   leads.
 * - A server that may have been writable leaves that role only by SIGKILL or by a completed
 *   switchover.
 * - A server starts only after the log has decided its binlog tail, and the tail was cut.
 * - No server starts on data that was found errant, even after the node restarts. Until the rebuild
 *   mark is durable, the machine only closes the gate and kills the server.
 * - One task runs at a time, except for `kill-server`, which cancels the running task and does not
 *   wait for it.
 */
export class RoleMachine {
  #state: RoleState = { kind: 'undecided' };
  #leadership: LeadershipView = {
    isLeader: false,
    term: 0,
    isLeaderReady: false,
    isTailDecided: false,
  };
  #taskId = 0;
  /** The id of the current task. Results of other tasks are stale, and are ignored. */
  #running: number | null = null;
  /**
   * A cancelled task that has not ended yet: nothing that touches the server begins before it has.
   */
  #ending: number | null = null;
  #deferredTask: RoleTask | null = null;
  /** The last term in which the server was writable. See `#tryPromote`. */
  #lastWritableTerm = 0;
  #failures = 0;
  #ticksHealthy = 0;
  #errant: RebuildCause | null = null;
  /** The state of the file that marks the errant data for rebuild. */
  #mark: 'none' | 'writing' | 'failed' | 'durable' = 'none';
  #markTicksLeft = 0;
  #transferTarget: string | null = null;
  #effects: RoleEffect[] = [];

  get state(): RoleState {
    return this.#state;
  }

  step(input: RoleInput): readonly RoleEffect[] {
    this.#effects = [];
    this.#receive(input);
    this.#advance();
    return this.#effects;
  }

  #receive(input: RoleInput): void {
    switch (input.kind) {
      case 'tick':
        this.#tick();
        return;
      case 'leadership':
        this.#leadership = input.view;
        this.#checkLeadership();
        return;
      case 'task-done':
        if (this.#settleTask(input.taskId)) this.#taskDone();
        return;
      case 'task-failed':
        if (this.#settleTask(input.taskId)) this.#taskFailed(input.reason);
        return;
      case 'server-exited':
        this.#serverGone(input.reason);
        return;
      case 'server-unsafe':
        if (hasServer(this.#state.kind)) this.#fence(input.reason);
        return;
      case 'failover-requested':
        this.#failOver(input.reason, input.successor);
        return;
      case 'errant-found':
        this.#errantFound(input);
        return;
      case 'mark-written':
        this.#markWritten(input);
        return;
      case 'mark-failed':
        this.#markFailed(input.reason);
        return;
      case 'transfer-requested':
        this.#transferRequested(input.target, input.deadlineMs);
        return;
      default:
        assertNever(input);
    }
  }

  #tick(): void {
    const state = this.#state;
    if (state.kind === 'backing-off') {
      this.#state = { kind: 'backing-off', ticksLeft: Math.max(0, state.ticksLeft - 1) };
    }
    if (this.#mark === 'failed') this.#tryMarkAgain();
    const isHealthy = state.kind === 'replica' || state.kind === 'primary';
    this.#ticksHealthy = isHealthy ? this.#ticksHealthy + 1 : 0;
    if (this.#ticksHealthy >= healthyTicks) this.#failures = 0;
  }

  /** Reacts if the node no longer leads in the term in which its server was promoted. */
  #checkLeadership(): void {
    const state = this.#state;
    const { isLeader, term } = this.#leadership;
    if (state.kind === 'catching-up') {
      if (isLeader && term === state.term) return;
      this.#cancelTask();
      // Nothing was changed on the server yet: it is still the replica it was.
      this.#enter({ kind: 'joining' }, 'leadership ended before the take-over');
      this.#run({ kind: 'follow' });
      return;
    }
    const writable = writableTerm(state);
    if (writable === null || (isLeader && term === writable)) return;
    if (state.kind === 'handing-over') {
      this.#handedOver();
      return;
    }
    this.#fence(`leadership of term ${writable} ended`);
  }

  /** A server that was not writable yet keeps running, because it can still serve reads. */
  #failOver(reason: string, successor: string | null): void {
    if (writableTerm(this.#state) !== null) this.#fence(reason, successor);
    else if (this.#state.kind === 'catching-up') this.#abdicate(reason, successor);
  }

  #abdicate(reason: string, successor: string | null): void {
    this.#emit({ kind: 'abdicate', reason, ...(successor !== null && { successor }) });
  }

  /** Takes the next step from the current state, unless a task is running. */
  #advance(): void {
    const state = this.#state;
    if (this.#running !== null) return;
    switch (state.kind) {
      case 'undecided':
        this.#leaveUndecided();
        return;
      case 'backing-off':
        if (state.ticksLeft === 0) this.#enter({ kind: 'undecided' }, 'trying again');
        if (state.ticksLeft === 0) this.#leaveUndecided();
        return;
      case 'replica':
        this.#tryPromote();
        return;
      default:
        return;
    }
  }

  #leaveUndecided(): void {
    // Data that is marked for rebuild is never used again, whatever the log decides.
    if (this.#errant !== null) {
      this.#rebuild(this.#errant);
      return;
    }
    if (!this.#leadership.isTailDecided) return;
    this.#enter({ kind: 'cutting' }, 'the log has decided the binlog tail');
    this.#run({ kind: 'cut-binlog' });
  }

  #tryPromote(): void {
    const { isLeader, isLeaderReady, term } = this.#leadership;
    // A server is promoted at most once per term. Transactions that the previous mysqld process
    // proposed in this term may still commit, after the no-op that a promotion waits for. A second
    // promotion would miss them and reuse their GTIDs.
    if (!isLeader || !isLeaderReady || term <= this.#lastWritableTerm) return;
    this.#enter({ kind: 'catching-up', term }, `leader of term ${term}`);
    this.#run({ kind: 'catch-up', term });
  }

  #taskDone(): void {
    const state = this.#state;
    switch (state.kind) {
      case 'cutting':
        // A late query result may have revealed errant data. The cut does not remove that from
        // InnoDB.
        if (this.#errant !== null) {
          this.#rebuild(this.#errant);
          return;
        }
        this.#enter({ kind: 'starting' }, 'the binlog holds committed transactions only');
        this.#run({ kind: 'start-server' });
        return;
      case 'starting':
        this.#enter({ kind: 'joining' }, 'mysqld runs read-only');
        this.#run({ kind: 'follow' });
        return;
      case 'joining':
        this.#enter({ kind: 'replica' }, 'follows the log');
        return;
      case 'catching-up':
        this.#lastWritableTerm = state.term;
        this.#enter({ kind: 'taking-over', term: state.term }, 'everything committed is applied');
        this.#run({ kind: 'take-over', term: state.term });
        return;
      case 'taking-over':
        this.#enter({ kind: 'primary', term: state.term }, `writable under term ${state.term}`);
        this.#emit({ kind: 'open-gate', term: state.term });
        return;
      case 'quiescing':
        this.#enter({ kind: 'handing-over', term: state.term }, 'read-only, nothing un-acked');
        this.#run({ kind: 'transfer-leadership', target: this.#transferTarget });
        return;
      case 'handing-over':
        // Raft reports the new term through `leadership`, which may come before or after the task's
        // own end.
        return;
      case 'resuming':
        this.#enter({ kind: 'primary', term: state.term }, 'the transfer was given up');
        this.#emit({ kind: 'release-statements', outcome: 'aborted' });
        return;
      case 'fencing':
        this.#fenced();
        return;
      case 'rebuilding':
        this.#errant = null;
        this.#mark = 'none';
        this.#emit({ kind: 'set-electable', isElectable: true });
        this.#enter({ kind: 'undecided' }, 'the data directory is new');
        return;
      default:
        assert(false, `no task ends in ${state.kind}`);
        return;
    }
  }

  #taskFailed(reason: string): void {
    const state = this.#state;
    switch (state.kind) {
      case 'cutting':
        if (this.#errant !== null) {
          this.#rebuild(this.#errant);
          return;
        }
        this.#backOff(reason);
        return;
      case 'rebuilding':
        this.#backOff(reason);
        return;
      case 'starting':
      case 'joining':
      case 'catching-up':
      case 'taking-over':
      case 'resuming':
        this.#fence(reason);
        return;
      case 'quiescing':
      case 'handing-over':
        this.#emit({ kind: 'transfer-ended', outcome: 'aborted', reason });
        this.#enter({ kind: 'resuming', term: state.term }, reason);
        this.#run({ kind: 'resume', term: state.term });
        return;
      case 'fencing':
        // A process that survives SIGKILL is stuck in the kernel. Retry, and keep the gate closed.
        this.#run({ kind: 'kill-server' });
        return;
      default:
        assert(false, `no task fails in ${state.kind}: ${reason}`);
        return;
    }
  }

  #serverGone(reason: string): void {
    if (!hasServer(this.#state.kind)) return;
    this.#fence(reason);
  }

  /**
   * The order matters: close the gate, stop the acks, give up leadership, and kill the server. A
   * graceful shutdown would commit the transactions that wait for an ack
   * (docs/internals/mysql-facts.md).
   */
  #fence(reason: string, successor: string | null = null): void {
    const wasWritable = writableTerm(this.#state) !== null;
    const wasTransfer = ['quiescing', 'handing-over'].includes(this.#state.kind);
    this.#emit({ kind: 'close-gate', reason });
    this.#emit({ kind: 'stop-acks' });
    if (this.#leadership.isLeader && (wasWritable || this.#state.kind === 'catching-up')) {
      this.#abdicate(reason, successor);
    }
    // This node no longer serves, and the hand-over or an election may still succeed.
    if (wasTransfer) this.#emit({ kind: 'transfer-ended', outcome: 'unknown', reason });
    if (wasTransfer || this.#state.kind === 'resuming') {
      this.#emit({ kind: 'release-statements', outcome: 'handed-over' });
    }
    this.#cancelTask();
    this.#enter({ kind: 'fencing' }, reason);
    this.#run({ kind: 'kill-server' });
  }

  #fenced(): void {
    if (this.#errant !== null) {
      this.#rebuild(this.#errant);
      return;
    }
    this.#backOff('mysqld is down');
  }

  #backOff(reason: string): void {
    // The first failure after a healthy period is retried without delay.
    const ticksLeft =
      this.#failures === 0
        ? 0
        : Math.min(backOffTicksMax, backOffTicksMin * 2 ** (this.#failures - 1));
    // A leader that cannot serve must not stand in the way of one that can.
    if (this.#failures > 0 && this.#leadership.isLeader) this.#emit({ kind: 'abdicate', reason });
    this.#failures += 1;
    this.#enter({ kind: 'backing-off', ticksLeft }, reason);
  }

  /** Only the first finding counts, because its rebuild also resolves any later one. */
  #errantFound(found: RebuildCause): void {
    if (this.#errant !== null) return;
    this.#errant = found;
    this.#writeMark(found);
    this.#keepDown(found.reason);
  }

  #markWritten({ reason, gtids, isFound }: Extract<RoleInput, { kind: 'mark-written' }>): void {
    // Wait for the write in progress, which could otherwise mark the new data directory.
    if (isFound === true && this.#mark === 'writing') return;
    this.#mark = 'durable';
    const isFirstFinding = this.#errant === null;
    this.#errant ??= { reason, gtids };
    if (isFirstFinding) this.#keepDown(reason);
    if (this.#state.kind === 'condemning') this.#rebuild(this.#errant);
  }

  #markFailed(reason: string): void {
    this.#mark = 'failed';
    this.#markTicksLeft = markRetryTicks;
    if (this.#state.kind !== 'condemning' || this.#errant === null) return;
    this.#enter(
      { kind: 'condemning' },
      `${this.#errant.reason}; the mark is not durable: ${reason}`,
    );
  }

  #tryMarkAgain(): void {
    this.#markTicksLeft -= 1;
    if (this.#markTicksLeft <= 0 && this.#errant !== null) this.#writeMark(this.#errant);
  }

  #writeMark(found: RebuildCause): void {
    this.#mark = 'writing';
    this.#emit({ kind: 'mark-for-rebuild', rebuildCause: rebuildCauseOf(found) });
  }

  #keepDown(reason: string): void {
    this.#emit({ kind: 'set-electable', isElectable: false });
    if (hasServer(this.#state.kind)) this.#fence(reason);
  }

  #rebuild(errant: RebuildCause): void {
    if (this.#mark !== 'durable') {
      this.#enter({ kind: 'condemning' }, errant.reason);
      return;
    }
    this.#enter({ kind: 'rebuilding' }, errant.reason);
    this.#run({ kind: 'rebuild' });
  }

  #transferRequested(target: string | null, deadlineMs: number): void {
    const state = this.#state;
    if (state.kind !== 'primary') {
      const reason = `this node's MySQL is ${state.kind}, not primary`;
      this.#emit({ kind: 'transfer-ended', outcome: 'refused', reason });
      return;
    }
    this.#transferTarget = target;
    this.#enter(
      { kind: 'quiescing', term: state.term },
      `transfer to ${target ?? 'the best follower'}`,
    );
    this.#run({ kind: 'quiesce', deadlineMs });
  }

  /** The server is read-only and nothing waits for an ack: it can follow without a restart. */
  #handedOver(): void {
    const reason = 'leadership was handed over';
    this.#emit({ kind: 'close-gate', reason });
    this.#emit({ kind: 'stop-acks' });
    this.#emit({ kind: 'release-statements', outcome: 'handed-over' });
    this.#emit({ kind: 'transfer-ended', outcome: 'handed-over', reason });
    this.#cancelTask();
    this.#enter({ kind: 'joining' }, reason);
    this.#run({ kind: 'follow', awaitsSuccessor: true });
  }

  #run(task: RoleTask): void {
    // A kill need not wait for the cancelled task, because it makes that task fail at once.
    if (this.#ending !== null && task.kind !== 'kill-server') {
      this.#deferredTask = task;
      this.#taskId += 1;
      this.#running = this.#taskId;
      return;
    }
    this.#taskId += 1;
    this.#running = this.#taskId;
    this.#emit({ kind: 'run-task', taskId: this.#taskId, task });
  }

  #cancelTask(): void {
    if (this.#running === null) return;
    if (this.#deferredTask === null) {
      this.#emit({ kind: 'cancel-task', taskId: this.#running });
      this.#ending = this.#running;
    }
    this.#deferredTask = null;
    this.#running = null;
  }

  /** Records the end of a task, and returns true if it was the current one. */
  #settleTask(taskId: number): boolean {
    if (taskId === this.#ending) {
      this.#ending = null;
      const task = this.#deferredTask;
      if (task !== null && this.#running !== null) {
        this.#deferredTask = null;
        this.#emit({ kind: 'run-task', taskId: this.#running, task });
      }
      return false;
    }
    if (taskId !== this.#running) return false;
    this.#running = null;
    return true;
  }

  #enter(state: RoleState, reason: string): void {
    this.#state = state;
    this.#emit({ kind: 'state-changed', state, reason });
  }

  #emit(effect: RoleEffect): void {
    this.#effects.push(effect);
  }
}
