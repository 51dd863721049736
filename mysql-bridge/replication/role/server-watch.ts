import { scaledDeadline } from '../../../base/deadline.ts';
import { announce, type ScheduledTask } from '../../../base/scheduler.ts';
import type { Repairs } from '../../consistency/repair/repairs.ts';
import { formatGtid } from '../../formats/binlog/gtid.ts';
import type { GtidSet } from '../../formats/binlog/gtid-set.ts';
import { isApplierError } from '../../server/control/replica-status.ts';
import type { ServerDiskFault } from '../../server/mysql-server.ts';
import { ApplierManager, type FollowingServer } from './applier-manager.ts';
import type { BridgeOptions, BridgeParts } from './bridge-parts.ts';
import { CommitWatch } from './commit-watch.ts';
import type { ConnectedServer } from './connected-server.ts';
import type { ServerCondition, ServerFault, ServerFinding } from './core/reaction-policy.ts';
import { writableTerm } from './core/role-machine.ts';
import { isServerUp } from './core/role-servers.ts';
import type { RoleState } from './core/role-types.ts';
import { classifyExecuted, classifyMissing, type Trust } from './core/server-trust.ts';
import { type ReplicaProgress, StallPolls } from './core/stall-polls.ts';
import { MissingPolls, ReplicationStopPolls } from './core/trust-polls.ts';
import { DiskWatch } from './disk-watch.ts';
import { ServerMonitor } from './server-monitor.ts';

/** A wait of this length is the first sign of a fault. */
const overdueMs = scaledDeadline(1000);
const commitsStuckMs = scaledDeadline(5000);
const replicaStallMs = scaledDeadline(30_000);
/** A server at rest gets all checks in one of this many pulses. The pulse itself never rests. */
const restPolls = 10;

interface WatchContext {
  readonly parts: BridgeParts;
  readonly options: BridgeOptions;
  readonly repairs: Repairs;
  readonly state: () => RoleState;
  readonly report: (finding: ServerFinding) => void;
  readonly feedTrust: (trust: Trust) => void;
  /** Called when `canApply` may have changed. */
  readonly onChange: () => void;
}

/**
 * Polls the running server and its disk. It turns the results into findings for the reaction
 * policy, and into messages for `binraft status`.
 */
export class ServerWatch {
  readonly #server: ConnectedServer;
  readonly #context: WatchContext;
  readonly #monitor: ServerMonitor;
  readonly #diskWatch: DiskWatch;
  readonly #commits: CommitWatch;
  readonly #applier: ApplierManager;
  readonly #missing = new MissingPolls();
  readonly #stopPolls = new ReplicationStopPolls();
  readonly #stallPolls = new StallPolls(replicaStallMs);
  /** The applied index at the last poll, if that was quiet, and how many polls have repeated it. */
  #quietIndex: number | null = null;
  #quietPolls = 0;
  /** The `gtid_executed` of the last poll with all checks; null unless that found no fault. */
  #checkedGtids: string | null = null;
  #replicaFaults: readonly string[] = [];
  #diskFault: ServerDiskFault | null = null;
  /** Set when a probe has gone unanswered. See `#silence`. */
  #unanswered: string | null = null;
  #trustedPolls = 0;
  #wasAtRest = false;
  /** The applied index of the last poll; -1 after a change of role. */
  #announcedIndex = -1;
  #tasks: readonly ScheduledTask[] = [];
  #isStopped = false;

  constructor(server: ConnectedServer, context: WatchContext) {
    const { parts, options, repairs, report, feedTrust, onChange } = context;
    this.#server = server;
    this.#context = context;
    this.#applier = new ApplierManager({
      parts,
      repairs,
      server: () => this.#following(),
      followAgain: (admin) => server.follow(admin, options.source),
      onUntrusted: feedTrust,
      report,
      onChange,
    });
    this.#monitor = new ServerMonitor({
      clock: parts.clock,
      probeTimeoutMs: options.probeTimeoutMs,
      events: {
        onUnresponsive: (reason) => this.#onUnresponsive(reason),
        onUntrusted: (trust) => this.#onUntrusted(trust),
        onReplicaFaults: (faults) => this.#onReplicaFaults(faults),
        onTrustedUntil: (untilMs) => parts.gate.renewPermissions(untilMs),
        onPoll: (executed) => this.#onPoll(executed),
        isIdleReplica: () => this.#wasAtRest && !this.#isWritable() && this.#hasWholeLog(),
        report,
      },
    });
    this.#commits = new CommitWatch(server, {
      clock: parts.clock,
      isWritable: () => this.#isWritable(),
      isDiskUnwell: () => this.#isDiskUnwell(),
      report,
    });
    this.#diskWatch = new DiskWatch({
      clock: parts.clock,
      timeoutMs: options.diskTimeoutMs,
      onFault: (fault) => this.#onDisk(fault),
    });
  }

  get complaints(): readonly string[] {
    const faults = new Set([this.#diskFault?.text, this.#fault()?.reason]);
    return [
      ...this.#applier.complaintsWith(this.#replicaFaults),
      ...[...faults].filter((fault) => typeof fault === 'string'),
    ];
  }

  get condition(): ServerCondition {
    const fault = this.#fault();
    const isDiskUnwell = this.#isDiskUnwell();
    const waitedMs = Math.max(this.#monitor.silentMs(this.#server.admin), this.#stuckMs());
    return {
      fault,
      isDiskUnwell,
      isUnwell: fault !== null || isDiskUnwell || waitedMs >= overdueMs,
    };
  }

  get writeObstacle(): string | null {
    if (!this.#isWritable()) return null;
    return this.#silence() ?? this.#diskFault?.text ?? this.#commits.progress.obstacle;
  }

  /** Whether the server would get through the log if its node were elected. */
  get canApply(): boolean {
    return this.replicationStop === null && this.#unanswered === null && this.#diskFault === null;
  }

  get trustedPolls(): number {
    return this.#trustedPolls;
  }

  get reseedNotice(): string | null {
    return this.#applier.reseedNotice;
  }

  get diskFault(): ServerDiskFault | null {
    return this.#diskFault;
  }

  get replicationStop(): ApplierManager['replicationStop'] {
    return this.#applier.replicationStop;
  }

  start(): void {
    this.#tasks = [
      ...this.#monitor.start(() => (this.#isWatched() ? this.#server.admin : null)),
      this.#commits.start(),
      this.#diskWatch.start({
        isWanted: () => this.#isWatched(),
        ask: (timeoutMs) => this.#context.parts.server.diskFault(timeoutMs),
      }),
    ];
  }

  /** Settles when the polls in progress have ended. Their results are ignored. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#tasks.map((task) => task.stop()));
  }

  /** Forgets the replication errors of the previous role. */
  roleChanged(): void {
    this.#quietIndex = null;
    this.#wasAtRest = false;
    this.#announcedIndex = -1;
    this.#replicaFaults = [];
    this.#stopPolls.forget();
    if (!this.#isWritable()) this.#commits.progress.forget();
  }

  /** Forgets the applier's error, because the data is being replaced. */
  rebuilding(): void {
    this.#applier.forget();
  }

  #isServerUp(): boolean {
    return isServerUp(this.#context.state().kind);
  }

  #isWatched(): boolean {
    return !this.#isStopped && this.#isServerUp();
  }

  #isWritable(): boolean {
    return writableTerm(this.#context.state()) !== null;
  }

  #isDiskUnwell(): boolean {
    return this.#diskFault !== null || this.#diskWatch.waitingMs >= overdueMs;
  }

  #isSilent(): boolean {
    return this.#monitor.silentMs(this.#server.admin) >= this.#context.options.probeTimeoutMs;
  }

  #silence(): string | null {
    return this.#isSilent() ? this.#unanswered : null;
  }

  #stuckMs(): number {
    return this.#commits.progress.stuckMs;
  }

  #fault(): ServerFault | null {
    if (!this.#isServerUp()) return null;
    const silence = this.#silence();
    if (silence !== null) return { kind: 'no-answer', reason: silence };
    const areCommitsStuck = this.#stuckMs() >= overdueMs;
    if (this.#diskFault !== null)
      return { kind: 'disk-fault', reason: this.#diskFault.text, areCommitsStuck };
    // `mysql.diskTimeoutMs` alone says how long commits may wait for the disk.
    if (this.#stuckMs() < commitsStuckMs || this.#isDiskUnwell()) return null;
    return { kind: 'commits-stuck', reason: 'commits wait inside mysqld, which makes no progress' };
  }

  /** A probe that fails before its timeout has found no server to connect to. */
  #onUnresponsive(reason: string): void {
    if (this.#isSilent()) this.#setUnanswered(reason);
    else this.#context.report({ kind: 'crashed', reason });
  }

  #setUnanswered(reason: string | null): void {
    if (reason === this.#unanswered) return;
    this.#unanswered = reason;
    this.#context.onChange();
  }

  #following(): FollowingServer | null {
    const { admin, executed, appliedIndex } = this.#server;
    const isFollowing = ['replica', 'catching-up'].includes(this.#context.state().kind);
    return isFollowing && admin !== null ? { admin, executed, appliedIndex } : null;
  }

  #onDisk(fault: ServerDiskFault | null): void {
    if (fault?.text === this.#diskFault?.text) return;
    const { parts, onChange } = this.#context;
    if (fault !== null) parts.logger.warn('mysql-disk-fault', { reason: fault.text });
    this.#diskFault = fault;
    onChange();
  }

  /** Whether the server has the whole log, and nothing has happened since it was last checked. */
  #isAtRest(executed: string | null): boolean {
    const isUnchanged = executed !== null && executed === this.#checkedGtids;
    const isQuiet = isUnchanged && this.#hasWholeLog() && this.#unanswered === null;
    const index = isQuiet ? this.#server.currentAppliedIndex : null;
    this.#quietPolls = isQuiet && index === this.#quietIndex ? this.#quietPolls + 1 : 0;
    this.#quietIndex = index;
    return this.#quietPolls > restPolls && this.#quietPolls % restPolls !== 0;
  }

  #hasWholeLog(): boolean {
    return this.#server.currentAppliedIndex === this.#context.parts.raft.progress.lastIndex;
  }

  /** Wakes the tasks that read what statements change, once the server has applied one. */
  #announceChanges(appliedIndex: number): void {
    const { clock, newestStatement } = this.#context.parts;
    const before = this.#announcedIndex;
    this.#announcedIndex = appliedIndex;
    if (appliedIndex !== before && before < (newestStatement?.() ?? appliedIndex))
      announce(clock, 'change');
  }

  async #onPoll(read: string | null): Promise<void> {
    this.#wasAtRest = this.#isAtRest(read);
    if (this.#wasAtRest) {
      this.#server.applier.recordApplied(this.#server.currentAppliedIndex);
      this.#trustedPolls += 1;
      return;
    }
    this.#checkedGtids = null;
    this.#setUnanswered(null);
    const { executed, errant, vanished } = await this.#server.findErrant(read);
    if (!this.#isServerUp()) return;
    const unacked = this.#server.passedWithoutAck(executed);
    const trust = classifyExecuted({
      unacked: unacked === null ? '' : formatGtid(unacked),
      errant: errant.toString(),
      vanished: vanished.toString(),
      purged: this.#server.purgedOf(executed),
    });
    if (trust.kind !== 'fine') {
      await this.#onUntrusted(trust);
      return;
    }
    this.#applier.executed(executed);
    await this.#context.repairs.executed(executed);
    const appliedBefore = this.#server.appliedIndex;
    await this.#server.reportApplied(executed);
    const { appliedIndex } = this.#server;
    const isBehind = appliedIndex < this.#context.parts.raft.status.commitIndex;
    this.#announceChanges(appliedIndex);
    if (isBehind && appliedIndex === appliedBefore) await this.#applier.stalled();
    await this.#checkMissing(executed);
    this.#checkedGtids = executed.toString().replaceAll('\n', '');
    this.#trustedPolls += 1;
  }

  async #checkMissing(executed: GtidSet): Promise<void> {
    const { parts, state, feedTrust } = this.#context;
    const isPrimary = state().kind === 'primary';
    const first = await parts.ledger.missingIn(executed);
    const seen = first === null ? null : { gtid: formatGtid(first.gtid), isGap: first.isGap };
    const missing = this.#missing.observe(seen, { isPrimary });
    if (missing === null) return;
    const wasBinlogReset = !missing.isGap && (await this.#server.wasBinlogReset());
    if (this.#isServerUp()) feedTrust(classifyMissing({ ...missing, wasBinlogReset }));
  }

  /**
   * If semisync was bypassed on a primary, the gate closes first. Transactions that clients have
   * already seen commit then get a chance to reach the log before the rebuild.
   */
  async #onUntrusted(trust: Trust): Promise<void> {
    const { parts, state, feedTrust } = this.#context;
    const isBypassed = trust.kind === 'rebuild' && trust.isSemisyncBypassed;
    if (isBypassed && state().kind === 'primary') {
      parts.gate.closeGate(trust.reason);
      await this.#server.drain().catch(() => undefined);
    }
    // Rebuild even if leadership ended meanwhile, because a cut does not remove a commit from
    // InnoDB.
    feedTrust(trust);
  }

  /** Null if the server does not replicate, or `status` names what is in its way. */
  #replicaProgress(): ReplicaProgress | null {
    const { ledger, raft, server } = this.#context.parts;
    const following = this.#following();
    const activity = server.progress ?? null;
    const cause = this.#server.applier.heldBy ?? this.replicationStop ?? this.#diskFault;
    if (following === null || activity === null || cause !== null) return null;
    // The fragments of a transaction that is still arriving cannot be applied yet.
    const hasAll = ledger.committed.isSubsetOf(following.executed);
    const index = hasAll ? ledger.ledgerIndex : following.appliedIndex;
    return { index, activity, commitIndex: raft.status.commitIndex };
  }

  #onReplicaFaults(faults: readonly string[]): void {
    const progress = faults.length === 0 ? this.#replicaProgress() : null;
    const stall = this.#stallPolls.observe(progress, this.#context.parts.clock.monotonicMs());
    this.#replicaFaults = stall === null ? faults : [stall];
    // A full disk stops a replica in several ways, and a restart fixes none of them.
    const mayHelp = this.#following() !== null && this.#diskFault === null;
    const isApplierStuck = mayHelp && faults.some(isApplierError);
    if (isApplierStuck) void this.#applier.poll();
    if (this.#applier.isFollowingAgain) return;
    const remedy = this.#stopPolls.remedy(faults, {
      isCurable: mayHelp && !isApplierStuck,
      isElected: this.#context.state().kind === 'catching-up',
    });
    const reason = `replication has stopped: ${faults.join('; ')}`;
    if (remedy === 'follow-again') void this.#applier.restartReplication(reason);
    if (remedy === 'restart') this.#context.feedTrust({ kind: 'restart', reason });
  }
}
