import { assertNever } from '../../../base/assert.ts';
import { backgroundTasks } from '../../../base/background-tasks.ts';
import { after } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { codeOf, messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import { type ScheduledTask, schedule } from '../../../base/scheduler.ts';
import { withinDeadline } from '../../../base/within-deadline.ts';
import { type LogIndex, nodeId } from '../../../raft/core/types.ts';
import { type DataState, dataStateOf } from '../../consistency/repair/core/data-states.ts';
import { Repairs } from '../../consistency/repair/repairs.ts';
import type { AccountRow } from '../../server/accounts/account-rows.ts';
import type { ServerAdmin } from '../../server/control/server-admin.ts';
import type { ServerHoldings } from '../../server/sessions/session-holdings.ts';
import { AppAccountManager, type ManagedAccounts } from './app-account-manager.ts';
import type { BridgeOptions, BridgeParts } from './bridge-parts.ts';
import type { BridgeStatus, TransferOutcome } from './bridge-status.ts';
import { Candidacy } from './candidacy.ts';
import { ConnectedServer } from './connected-server.ts';
import type { ServerCondition, ServerFinding } from './core/reaction-policy.ts';
import { RoleMachine, writableTerm } from './core/role-machine.ts';
import type {
  RebuildCause,
  RoleEffect,
  RoleInput,
  RoleState,
  RoleTask,
} from './core/role-types.ts';
import { FailureRecord } from './failure-record.ts';
import type { RunningReplica } from './freshness.ts';
import { LeadershipFeed } from './leadership-feed.ts';
import { Reactions } from './reactions.ts';
import { RebuildMarkWriter } from './rebuild-mark-writer.ts';
import { RoleTasks } from './role-tasks.ts';
import { ServerWatch } from './server-watch.ts';

export type { BridgeStatus, ServerFailure, TransferOutcome } from './bridge-status.ts';

/** Runs in a switchover once nothing can commit. If it rejects, the server takes writes again. */
type Confirm = (signal: AbortSignal) => Promise<void>;

/** A server that is shutting down is killed after this long without progress. */
const stopStallMs = scaledDeadline(60_000);
/** When all nodes stop together, the followers get this long to withdraw before the leader does. */
const leaderStaysMs = scaledDeadline(1000);
const joinMsMax = scaledDeadline(10_000);
const quiesceForStopMs = scaledDeadline(1500);

/**
 * The shell around the role machine. It supplies the inputs, runs the effects, and starts and stops
 * the server. Each node has one, which runs from `open` until `close`.
 */
export class Bridge {
  readonly repairs: Repairs;
  readonly #parts: BridgeParts;
  readonly #options: BridgeOptions;
  readonly #machine = new RoleMachine();
  readonly #server: ConnectedServer;
  readonly #tasks: RoleTasks;
  readonly #marks: RebuildMarkWriter;
  readonly #watch: ServerWatch;
  readonly #reactions: Reactions;
  readonly #inputs: RoleInput[] = [];
  readonly #cancels = new Map<number, AbortController>();
  readonly #stateListeners = new Set<(state: RoleState) => void>();
  #isStepping = false;
  #isFirstPrimary = false;
  #isClosed = false;
  readonly #candidacy: Candidacy;
  #ticks: ScheduledTask | null = null;
  readonly #leadership: LeadershipFeed;
  #transfer: (PromiseWithResolvers<TransferOutcome> & { confirm?: Confirm }) | null = null;
  #reason = 'just started';
  #sinceMs: number;
  readonly #failures: FailureRecord;
  readonly #appAccount: AppAccountManager;

  constructor(parts: BridgeParts, options: BridgeOptions) {
    this.#parts = parts;
    this.#options = options;
    this.#sinceMs = parts.clock.wallMs();
    this.#candidacy = new Candidacy(parts.raft);
    this.#failures = new FailureRecord(parts.clock);
    this.#appAccount = new AppAccountManager(options, parts);
    this.#server = new ConnectedServer(parts, options);
    const events = {
      feed: (input: RoleInput): void => this.#feed(input),
      report: (finding: ServerFinding): void => this.#reactions.report(finding),
    };
    this.#reactions = new Reactions({
      parts,
      state: () => this.state,
      condition: () => this.condition,
      feed: events.feed,
      transfer: (target) => this.transfer(target),
      onFailure: (reason) => this.#failures.crashed(reason),
    });
    this.#tasks = new RoleTasks(this.#server, { parts, options, events });
    this.#leadership = new LeadershipFeed({
      raft: parts.raft,
      isPrimary: () => this.state.kind === 'primary',
      feed: events.feed,
    });
    this.#marks = new RebuildMarkWriter(parts);
    this.repairs = new Repairs(parts, {
      state: () => this.state,
      appliedIndex: () => this.#server.appliedIndex,
      markForRebuild: (cause) => this.#tasks.feedErrant(cause.reason, cause),
      transfer: (target) => this.transfer(target),
      setMayLead: (mayLead) => this.#candidacy.update({ mayLead }),
    });
    this.#watch = new ServerWatch(this.#server, {
      parts,
      options,
      repairs: this.repairs,
      state: () => this.#machine.state,
      report: events.report,
      feedTrust: (trust) => this.#tasks.feedTrust(trust),
      onChange: () => this.#candidacy.update({ canApply: this.#watch.canApply }),
    });
  }

  /** Cheaper than `status`, which formats the whole executed GTID set. */
  get state(): RoleState {
    return this.#machine.state;
  }

  /** The operations that logins and account limits need; null while no server runs. */
  get accountAdmin(): Pick<ServerAdmin, 'accountReader' | 'killQuery'> | null {
    return this.#server.admin;
  }

  /** The server has applied the log up to here. It is 0 until that is known after a start. */
  get appliedIndex(): LogIndex {
    return this.#server.currentAppliedIndex;
  }

  /** Null while no server runs. */
  get repairAdmin(): Pick<ServerAdmin, 'setSuperReadOnly' | 'syncToDisk'> | null {
    return this.#server.admin;
  }

  /** Null unless the server is a replica. */
  get replica(): RunningReplica | null {
    const { admin, currentAppliedIndex: appliedIndex } = this.#server;
    return this.state.kind === 'replica' && admin !== null ? { admin, appliedIndex } : null;
  }

  get condition(): ServerCondition {
    return this.#watch.condition;
  }

  get dataState(): DataState {
    return dataStateOf({
      role: this.state.kind,
      isReplicationStopped: this.#watch.replicationStop !== null,
      mayBeDamaged: this.repairs.damageWatch.status.mayBeDamaged,
      repair: this.repairs.current.status,
      verification: this.#parts.records?.saved.record,
    });
  }

  /** The number of health polls that the server has passed. */
  get trustedPolls(): number {
    return this.#watch.trustedPolls;
  }

  get status(): BridgeStatus {
    return {
      state: this.#machine.state,
      isStopping: this.#isClosed,
      reason: this.#reason,
      sinceMs: this.#sinceMs,
      complaints: this.#watch.complaints,
      diskFault: this.#watch.diskFault,
      reseedNotice: this.#watch.reseedNotice,
      condition: this.condition,
      writeObstacle: this.#watch.writeObstacle,
      failure: this.#failures.failure,
      lastCrash: this.#failures.lastCrash,
      ...this.repairs.damageWatch.status,
      replicationStop: this.#watch.replicationStop,
      dataState: this.dataState,
      rebuild: this.repairs.current.stage,
      repair: this.repairs.current.status,
      gtidExecuted: this.#server.executed.toString(),
      appliedIndex: this.#server.appliedIndex,
      unackedTransactions: this.#server.unackedCount,
      takeOverMs: this.#machine.state.kind === 'primary' ? 0 : this.#server.applier.takeOverMs,
      heldBy: this.#server.applier.heldBy,
      isAppAccountReady: this.#appAccount.isReady,
      appAccountFault: this.#appAccount.fault,
      ...(this.state.kind === 'primary' && { outdatedUsers: this.#appAccount.outdatedUsers }),
      isFirstPrimary: this.#isFirstPrimary,
    };
  }

  /**
   * Kills an orphaned mysqld, creates the data directory if needed, and starts the role machine.
   */
  async open(): Promise<void> {
    const { server, clock } = this.#parts;
    server.onExit((exit) => {
      const reason = this.repairs.exited(exit);
      if (!exit.wanted) this.#reactions.report({ kind: 'crashed', reason });
      // The node may have fenced a crashed server before its exit is reported.
      else if (exit.isSudden === true) this.#failures.crashed(reason);
    });
    server.onCrash(() => {
      if (writableTerm(this.state) !== null)
        this.#reactions.report({ kind: 'unsafe', reason: 'mysqld has crashed or was killed' });
    });
    await server.prepare();
    await this.repairs.open();
    const mark = await server.rebuildMark();
    if (mark !== null) this.#tasks.feedMarkWritten(mark);
    this.#leadership.open();
    this.#ticks = schedule({ clock }, 'role', {
      run: () => {
        this.#feed({ kind: 'tick' });
        this.#reactions.tick(backgroundTasks.role.everyMs);
      },
    });
    this.#watch.start();
  }

  /** Calls back after each change of the role, in order. */
  onState(listener: (state: RoleState) => void): () => void {
    this.#stateListeners.add(listener);
    return () => this.#stateListeners.delete(listener);
  }

  /** A primary applies the new passwords at once. Any other server does so when it is promoted. */
  setAccounts(accounts: ManagedAccounts): void {
    this.#appAccount.replace(accounts);
    this.#ensureAccounts();
  }

  /** See `ConnectedServer.makeDurable`. */
  makeDurable(index: LogIndex): Promise<boolean> {
    return this.#server.makeDurable(index);
  }

  /** Ends sessions of the server, as `KILL` does. Nothing happens while no server runs. */
  async killConnections(connectionIds: readonly number[]): Promise<void> {
    await this.#server.admin?.killConnections(connectionIds);
  }

  /** See `AccountReader`. Rejects with MYSQL_NOT_RUNNING while no server runs. */
  async readAccounts(users: readonly string[]): Promise<readonly AccountRow[]> {
    return await this.#server.running.accountReader.readAccounts(users);
  }

  /** Null while no server runs. */
  async readHoldings(): Promise<ServerHoldings | null> {
    return (await this.#server.admin?.readHoldings?.()) ?? null;
  }

  /** This node then campaigns as late as one without a server. */
  letOthersGoFirst(isOutranked: boolean): void {
    this.#candidacy.update({ isOutranked });
  }

  /**
   * Starts a switchover, unless one is in progress. If it succeeds, this settles when the server
   * follows its successor, so that the caller's next steps do not prolong the pause. Never rejects.
   */
  async transfer(target: string | null, confirm?: Confirm): Promise<TransferOutcome> {
    if (this.#transfer !== null) return { outcome: 'refused', reason: 'a transfer is under way' };
    const transfer = Promise.withResolvers<TransferOutcome>();
    this.#transfer = { ...transfer, ...(confirm && { confirm }) };
    this.#feed({
      kind: 'transfer-requested',
      target,
      deadlineMs: this.#options.transferDeadlineMs,
    });
    const end = await transfer.promise;
    if (end.outcome === 'handed-over' && this.state.kind === 'joining') await this.#untilJoined();
    return end;
  }

  /**
   * Stops the bridge and the server. The server is shut down gracefully only if it is read-only and
   * no transaction waits for an ack, because a graceful shutdown commits such transactions
   * (docs/internals/mysql-facts.md). Otherwise it is killed.
   */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    // A shutdown during START REPLICA can hang.
    if (this.state.kind === 'joining') await this.#untilJoined();
    if (this.state.kind === 'replica') await this.#server.rotateAfterCompletions();
    const canStopGracefully = await this.#quiesceForStop();
    this.#isClosed = true;
    this.#reason = 'this node is stopping';
    this.#sinceMs = this.#parts.clock.wallMs();
    void this.#ticks?.stop();
    this.#leadership.close();
    const watchEnded = this.#watch.stop();
    this.repairs.close();
    this.#parts.gate.closeGate('this node is stopping');
    this.#server.stopAcks();
    for (const cancel of this.#cancels.values()) cancel.abort();
    // The server's own shutdown waits for our dump and our connections, if they are still there.
    this.#tasks.disconnect();
    if (canStopGracefully) await this.#shutDownServer();
    await this.#tasks.run({ kind: 'kill-server' }, AbortSignal.abort());
    await watchEnded;
    // Raft may have told the successor to campaign already, and this node will not lead again.
    this.#transfer?.resolve({ outcome: 'unknown', reason: 'this node is stopping' });
    await this.#marks.close();
  }

  async #untilJoined(): Promise<void> {
    const changed = Promise.withResolvers<void>();
    const unsubscribe = this.onState(() => changed.resolve());
    await withinDeadline(changed.promise, joinMsMax, this.#parts.clock);
    unsubscribe();
  }

  /** A shutdown can take minutes. The node votes meanwhile, but must not lead without a server. */
  async #shutDownServer(): Promise<void> {
    const { server, raft, clock } = this.#parts;
    const withdraw = (): void => this.#candidacy.update({ isStopping: true });
    if (raft.status.role !== 'leader') withdraw();
    const cancel = after(clock, leaderStaysMs, withdraw);
    await server.stop({ deadlineMs: stopStallMs }).finally(cancel);
  }

  /** Returns true if no transaction on the server can be waiting for an ack any more. */
  async #quiesceForStop(): Promise<boolean> {
    const { state } = this.#machine;
    const { gate, logger } = this.#parts;
    const admin = this.#server.admin;
    if (admin === null) return false;
    if (state.kind === 'replica' || state.kind === 'catching-up') return true;
    if (state.kind !== 'primary') return false;
    try {
      await gate.holdStatements({ deadlineMs: quiesceForStopMs });
      await admin.setWritable(false, { timeoutMs: quiesceForStopMs });
      await this.#server.rotateAfterCompletions();
      // The server may have been fenced meanwhile. Then `unackedCount` no longer includes its
      // waiting transactions.
      const isSame = this.#machine.state === state && this.#server.admin === admin;
      return isSame && this.#server.unackedCount === 0;
    } catch (thrown) {
      logger.warn('stop-impolite', { reason: messageOf(thrown) });
      return false;
    }
  }

  /** An upgrade was finished under this primary. Any later one gets its settings when promoted. */
  /** Steps never nest: an input that arises while effects run is queued until they have all run. */
  #feed(input: RoleInput): void {
    if (this.#isClosed) {
      // The machine has stopped, but the mark for a rebuild must still reach the disk.
      if (input.kind === 'errant-found') this.#marks.markForRebuild(input).catch(() => undefined);
      return;
    }
    this.#leadership.renew();
    this.#inputs.push(input);
    if (this.#isStepping) return;
    this.#isStepping = true;
    try {
      for (let next = this.#inputs.shift(); next !== undefined; next = this.#inputs.shift()) {
        for (const effect of this.#machine.step(next)) this.#runEffect(effect);
      }
    } finally {
      this.#isStepping = false;
    }
  }

  #runEffect(effect: RoleEffect): void {
    const { gate, raft } = this.#parts;
    switch (effect.kind) {
      case 'close-gate':
        gate.closeGate(effect.reason);
        return;
      case 'open-gate':
        gate.openGate(effect.term);
        return;
      case 'stop-acks':
        this.#server.stopAcks();
        return;
      case 'abdicate':
        raft.abdicate(effect.reason, effect.successor ? nodeId(effect.successor) : undefined);
        return;
      case 'set-electable':
        this.#candidacy.update({ isMarkedForRebuild: !effect.isElectable });
        return;
      case 'mark-for-rebuild':
        this.#markForRebuild(effect.rebuildCause);
        return;
      case 'cancel-task':
        this.#cancels.get(effect.taskId)?.abort();
        return;
      case 'run-task':
        this.#runTask(effect.taskId, effect.task);
        return;
      case 'release-statements':
        gate.releaseStatements(effect.outcome);
        return;
      case 'transfer-ended':
        this.#transfer?.resolve({ outcome: effect.outcome, reason: effect.reason });
        this.#transfer = null;
        return;
      case 'state-changed':
        this.#onState(effect.state, effect.reason);
        return;
      default:
        assertNever(effect);
    }
  }

  #markForRebuild(cause: RebuildCause): void {
    this.#marks.markForRebuild(cause).then(
      () => this.#tasks.feedMarkWritten(cause),
      (thrown) => this.#feed({ kind: 'mark-failed', reason: messageOf(thrown) }),
    );
  }

  #runTask(taskId: number, task: RoleTask): void {
    const { logger, clock } = this.#parts;
    const cancel = new AbortController();
    this.#cancels.set(taskId, cancel);
    const begunMs = clock.monotonicMs();
    const ended = (): { task: string; tookMs: number } => {
      this.#cancels.delete(taskId);
      return { task: task.kind, tookMs: Math.round(clock.monotonicMs() - begunMs) };
    };
    const confirm = task.kind === 'transfer-leadership' ? this.#transfer?.confirm : undefined;
    const run = (): Promise<void> =>
      task.kind === 'rebuild' ? this.#rebuild(cancel.signal) : this.#tasks.run(task, cancel.signal);
    // Start the task in a later microtask, so that the remaining effects of this step run first.
    Promise.resolve()
      .then(() => confirm?.(cancel.signal).then(run) ?? run())
      .then(
        () => {
          logger.info('role-task-done', ended());
          this.#feed({ kind: 'task-done', taskId });
        },
        (thrown) => {
          endOnAssertion(thrown);
          const code = codeOf(thrown) ?? 'MYSQL_ROLE_TASK';
          const reason = messageOf(thrown);
          const fields = { ...ended(), code, reason };
          if (cancel.signal.aborted) logger.info('role-task-cancelled', fields);
          else {
            logger.warn('role-task-failed', fields);
            this.#failures.failed(code, reason);
          }
          this.#feed({ kind: 'task-failed', taskId, code, reason });
        },
      );
  }

  async #rebuild(signal: AbortSignal): Promise<void> {
    this.#watch.rebuilding();
    await this.repairs.rebuild(signal);
    this.#server.dataIsNew();
  }

  #onState(state: RoleState, reason: string): void {
    const { logger, clock } = this.#parts;
    this.#failures.roleChanged(state, reason);
    logger.info('role', { ...state, reason });
    this.#reason = reason;
    this.#sinceMs = clock.wallMs();
    this.#parts.checks?.forget();
    this.#watch.roleChanged();
    this.#marks.roleChanged(state);
    this.repairs.damageWatch.roleChanged(state);
    this.#parts.server.watchForCrash(writableTerm(state) !== null);
    this.#candidacy.update({ state, canApply: this.#watch.canApply });
    if (state.kind === 'primary') {
      this.#isFirstPrimary = this.#server.executed.isEmpty;
      this.repairs.promoted();
      this.#ensureAccounts();
    }
    if (state.kind === 'replica') void this.#appAccount.preview(this.#server.admin);
    for (const listener of this.#stateListeners) listener(state);
  }

  #ensureAccounts(): void {
    const isPrimary = (): boolean => !this.#isClosed && this.state.kind === 'primary';
    const cluster = { isNew: this.#isFirstPrimary };
    this.#appAccount.ensure(() => (isPrimary() ? this.#server.admin : null), cluster);
  }
}
