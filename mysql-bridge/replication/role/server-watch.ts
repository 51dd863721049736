import { formatGtid } from '../../formats/binlog/gtid.ts';
import type { GtidSet } from '../../formats/binlog/gtid-set.ts';
import type { Repairs } from '../repair/repairs.ts';
import { isApplierError } from '../server/replica-status.ts';
import { ApplierCare, type FollowingServer } from './applier-care.ts';
import type { BridgeOptions, BridgeParts } from './bridge-parts.ts';
import type { ConnectedServer } from './connected-server.ts';
import { isServerUp } from './core/role-servers.ts';
import type { RoleInput, RoleState } from './core/role-types.ts';
import { judgeExecuted, judgeMissing, type Trust } from './core/server-trust.ts';
import { MissingPolls, StandstillPolls } from './core/trust-polls.ts';
import { DiskWatch } from './disk-watch.ts';
import { ServerMonitor } from './server-monitor.ts';

interface Surroundings {
  readonly parts: BridgeParts;
  readonly options: BridgeOptions;
  readonly repairs: Repairs;
  readonly state: () => RoleState;
  readonly feed: (input: RoleInput) => void;
  readonly feedJudged: (trust: Trust) => void;
  /** Replication came to a standstill, or goes on. */
  readonly onStandstill: () => void;
}

/**
 * Looks at the running server and its disk, and judges what they show: facts for the role machine,
 * and complaints for people.
 */
export class ServerWatch {
  readonly #server: ConnectedServer;
  readonly #around: Surroundings;
  readonly #monitor: ServerMonitor;
  readonly #diskWatch: DiskWatch;
  readonly #applier: ApplierCare;
  readonly #missing = new MissingPolls();
  readonly #standstill = new StandstillPolls();
  #replicaFaults: readonly string[] = [];
  #diskFault: string | null = null;
  #trustedPolls = 0;

  constructor(server: ConnectedServer, around: Surroundings) {
    const { parts, options, repairs, feed, feedJudged, onStandstill } = around;
    this.#server = server;
    this.#around = around;
    this.#applier = new ApplierCare({
      parts,
      repairs,
      server: () => this.#following(),
      followAgain: (admin) => server.follow(admin, options.source),
      onJudged: feedJudged,
      onChange: onStandstill,
    });
    this.#monitor = new ServerMonitor({
      clock: parts.clock,
      probeTimeoutMs: options.probeTimeoutMs,
      events: {
        onUnresponsive: (reason) => feed({ kind: 'server-unresponsive', reason }),
        onJudged: (trust) => this.#onJudged(trust),
        onReplicaFaults: (faults) => this.#onReplicaFaults(faults),
        onPoll: () => this.#onPoll(),
      },
    });
    this.#diskWatch = new DiskWatch({
      clock: parts.clock,
      timeoutMs: options.diskTimeoutMs,
      onFault: (fault) => this.#onDisk(fault),
    });
  }

  get complaints(): readonly string[] {
    const ofDisk = this.#diskFault === null ? [] : [this.#diskFault];
    return [...this.#applier.complaintsWith(this.#replicaFaults), ...ofDisk];
  }

  get trustedPolls(): number {
    return this.#trustedPolls;
  }

  get diskFault(): string | null {
    return this.#diskFault;
  }

  get standstill(): ApplierCare['standstill'] {
    return this.#applier.standstill;
  }

  /** Settles once it was stopped. */
  async run(): Promise<void> {
    await Promise.all([
      this.#monitor.run(() => (this.#isServerUp() ? this.#server.admin : null)),
      this.#diskWatch.run({
        isWanted: () => this.#isServerUp(),
        ask: (timeoutMs) => this.#around.parts.server.diskFault(timeoutMs),
      }),
    ]);
  }

  stop(): void {
    this.#monitor.stop();
    this.#diskWatch.stop();
  }

  /** What replication complained of was about the role before. */
  roleChanged(): void {
    this.#replicaFaults = [];
    this.#standstill.forget();
  }

  /** What stopped the applier goes with the data. */
  rebuilding(): void {
    this.#applier.forget();
  }

  #isServerUp(): boolean {
    return isServerUp(this.#around.state().kind);
  }

  #following(): FollowingServer | null {
    const { admin, executed, appliedIndex } = this.#server;
    const isFollowing = ['replica', 'catching-up'].includes(this.#around.state().kind);
    return isFollowing && admin !== null ? { admin, executed, appliedIndex } : null;
  }

  #onDisk(fault: string | null): void {
    const { parts, feed } = this.#around;
    if (fault !== null && fault !== this.#diskFault)
      parts.logger.warn('mysql-disk-fault', { reason: fault });
    this.#diskFault = fault;
    if (fault !== null) feed({ kind: 'disk-fault', reason: fault });
  }

  async #onPoll(): Promise<void> {
    const { executed, errant, vanished } = await this.#server.findErrant();
    if (!this.#isServerUp()) return;
    const unacked = this.#server.passedWithoutAck(executed);
    const trust = judgeExecuted({
      unacked: unacked === null ? '' : formatGtid(unacked),
      errant: errant.toString(),
      vanished: vanished.toString(),
      purged: this.#server.purgedOf(executed),
    });
    if (trust.kind !== 'fine') {
      await this.#onJudged(trust);
      return;
    }
    this.#applier.executed(executed);
    await this.#around.repairs.executed(executed);
    const appliedBefore = this.#server.appliedIndex;
    await this.#server.reportApplied(executed);
    const { appliedIndex } = this.#server;
    const isBehind = appliedIndex < this.#around.parts.raft.status.commitIndex;
    if (isBehind && appliedIndex === appliedBefore) await this.#applier.stalled();
    await this.#lookForMissing(executed);
    this.#trustedPolls += 1;
  }

  async #lookForMissing(executed: GtidSet): Promise<void> {
    const { parts, state, feedJudged } = this.#around;
    const isPrimary = state().kind === 'primary';
    const first = await parts.ledger.missingIn(executed);
    const seen = first === null ? null : { gtid: formatGtid(first.gtid), isGap: first.isGap };
    const missing = this.#missing.look(seen, { isPrimary });
    if (missing === null) return;
    const wasBinlogReset = !missing.isGap && (await this.#server.wasBinlogReset());
    if (this.#isServerUp()) feedJudged(judgeMissing({ ...missing, wasBinlogReset }));
  }

  /**
   * Where semisync was bypassed no more answers leave; what was answered already gets its chance to
   * commit in the log; then the server is rebuilt from it.
   */
  async #onJudged(trust: Trust): Promise<void> {
    const { parts, state, feedJudged } = this.#around;
    const isBypassed = trust.kind === 'rebuild' && trust.isSemisyncBypassed;
    if (isBypassed && state().kind === 'primary') {
      parts.gate.closeGate(trust.reason);
      await this.#server.drain().catch(() => undefined);
    }
    // Also when leadership ended meanwhile: the cut that follows takes a commit out of the binlog
    // and not out of the engine.
    feedJudged(trust);
  }

  #onReplicaFaults(faults: readonly string[]): void {
    this.#replicaFaults = faults;
    // A full disk stops a replica in more than one way, and none of them is cured by a start on it.
    const mayHelp = this.#following() !== null && this.#diskFault === null;
    const isApplierStuck = mayHelp && faults.some(isApplierError);
    if (isApplierStuck) void this.#applier.look();
    const isCurable = mayHelp && !isApplierStuck;
    this.#around.feedJudged(this.#standstill.judge(faults, { isCurable }));
  }
}
