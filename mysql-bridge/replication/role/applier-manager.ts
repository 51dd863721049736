import { messageOf } from '../../../base/errors.ts';
import { RepeatedCheck } from '../../../base/failing-checks.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import type { Repairs } from '../../consistency/repair/repairs.ts';
import { formatGtid } from '../../formats/binlog/gtid.ts';
import { GtidSet } from '../../formats/binlog/gtid-set.ts';
import { isApplierError } from '../../server/control/replica-status.ts';
import type { ServerAdmin } from '../../server/control/server-admin.ts';
import type { BridgeParts } from './bridge-parts.ts';
import {
  type ApplierFailure,
  classifyApplierError,
  statementRefused,
} from './core/applier-errors.ts';
import { ApplierPolicy, type Remedy, type ReplicationStop } from './core/applier-policy.ts';
import type { ServerFinding } from './core/reaction-policy.ts';
import { classifyApplierFailure, type Trust } from './core/server-trust.ts';
import { replicationStopText, reseedText } from './replication-stop-text.ts';

/** How often the monitor calls `poll`. */
const pollMs = 2000;
/** One change of the channel should be enough. */
const channelChangesMax = 3;

/** The last observed state of a replicating server. */
export interface FollowingServer {
  readonly admin: ServerAdmin;
  readonly executed: GtidSet;
  readonly appliedIndex: number;
}

export interface ApplierManagerOptions {
  readonly parts: BridgeParts;
  readonly repairs: Repairs;
  /** The server that follows or catches up; null when none does. */
  readonly server: () => FollowingServer | null;
  /** Discards the relay log, and connects to the feed again. */
  readonly followAgain: (admin: ServerAdmin) => Promise<void>;
  /** The server must be restarted. */
  readonly onUntrusted: (trust: Trust) => void;
  readonly report: (finding: ServerFinding) => void;
  /** Called when replication stops or resumes. */
  readonly onChange: () => void;
}

/**
 * Handles an applier that stopped with an error: retries the transaction, and reports to the repair
 * machine if it keeps failing. The server keeps running.
 */
export class ApplierManager {
  readonly #check: RepeatedCheck;
  readonly #options: ApplierManagerOptions;
  readonly #policy = new ApplierPolicy();
  #isPolling = false;
  #followsPending = 0;
  #refusedGtid = '';
  /** How often in a row the channel has refused the SQL of this transaction. */
  #refusedSql = { gtid: '', count: 0 };

  constructor(options: ApplierManagerOptions) {
    this.#options = options;
    this.#check = new RepeatedCheck('the check of a stopped applier', pollMs, options.parts);
  }

  get replicationStop(): ReplicationStop | null {
    return this.#policy.replicationStop;
  }

  /** The server reports no faults of replication while that is being set up anew. */
  get isFollowingAgain(): boolean {
    return this.#followsPending > 0;
  }

  /** See `BridgeStatus.reseedNotice`. */
  get reseedNotice(): string | null {
    const { status, reseedRequest } = this.#options.repairs.current;
    if (reseedRequest === null || this.replicationStop !== null) return null;
    return `${reseedRequest.reason}. ${reseedText(status.waitsFor)}`;
  }

  /** Returns the messages for `status`, merged with MySQL's own replication errors in `faults`. */
  complaintsWith(faults: readonly string[]): readonly string[] {
    const { replicationStop, reseedNotice } = this;
    const { status } = this.#options.repairs.current;
    if (replicationStop !== null) {
      // MySQL's message reports the same error, but without a remedy.
      const others = faults.filter((fault) => !isApplierError(fault));
      return [replicationStopText(replicationStop, status), ...others];
    }
    if (reseedNotice !== null) return [reseedNotice, ...faults];
    // Damaged pages are a problem of their own in `status`.
    if (status.waitsFor === null || status.cause === 'damaged') return faults;
    return [`its server is to be rebuilt, and waits: ${status.waitsFor}`, ...faults];
  }

  /** Clears the replication stop once the server has executed the failed transaction. */
  executed(executed: GtidSet): void {
    const { replicationStop } = this;
    if (replicationStop === null || !GtidSet.parse(replicationStop.gtid).subtract(executed).isEmpty)
      return;
    this.#policy.forget();
    this.#options.parts.logger.info('applier-goes-on', { gtid: replicationStop.gtid });
    this.#options.repairs.stuck(null);
    this.#options.onChange();
  }

  /** Forgets the failure, because the server's data is being replaced. */
  forget(): void {
    this.#policy.forget();
  }

  /** Called every two seconds while the applier is stopped with an error. Never rejects. */
  poll(): Promise<void> {
    return this.#exclusively(() => this.#poll());
  }

  /**
   * The server has applied nothing since the last poll, although it lags. A careful retry begins
   * from here, without waiting for the next `poll`. Never rejects.
   */
  async stalled(): Promise<void> {
    const following = this.#options.server();
    if (following === null || this.#options.parts.replay === undefined) return;
    await this.#exclusively(async () => {
      const failure = await this.#failureOf(following);
      if (failure !== null) await this.#retryCarefully(failure, following.admin);
    });
  }

  /** Sets replication up anew, with an empty relay log. Never rejects. */
  async restartReplication(reason: string): Promise<void> {
    const following = this.#options.server();
    if (following === null) return;
    this.#options.parts.logger.warn('replication-restarted', { reason });
    await this.#followAgain(following.admin);
  }

  /** False if the feed has no other form of the transaction. */
  async #retryCarefully(failure: ApplierFailure, admin: ServerAdmin): Promise<boolean> {
    const { parts, repairs, server } = this.#options;
    if (server()?.admin !== admin) return false;
    // The feed has sent SQL, and the channel only has to allow that. This is not a replication
    // stop.
    if (this.#needsChannelChange(failure)) {
      await admin.applyAgain();
      return true;
    }
    const stop = this.replicationStop;
    const isKnown = stop?.gtid === failure.gtid && stop.number === failure.number;
    const { kind } = isKnown ? stop : classifyApplierError(failure);
    if (kind !== 'data' && kind !== 'server') return false;
    if (failure.gtid !== this.#refusedGtid) parts.onRefusal?.();
    this.#refusedGtid = failure.gtid;
    if (parts.replay?.retry(failure) !== true) return false;
    repairs.stuck(null);
    await this.#followAgain(admin);
    return true;
  }

  async #followAgain(admin: ServerAdmin): Promise<void> {
    const { server, followAgain, onUntrusted } = this.#options;
    this.#followsPending += 1;
    try {
      await followAgain(admin);
    } catch (thrown) {
      const reason = `replication could not be restarted: ${messageOf(thrown)}`;
      if (server()?.admin === admin) onUntrusted({ kind: 'restart', reason });
    } finally {
      this.#followsPending -= 1;
    }
  }

  #needsChannelChange({ gtid, number }: ApplierFailure): boolean {
    const earlier = gtid === this.#refusedSql.gtid ? this.#refusedSql.count : 0;
    this.#refusedSql = { gtid, count: number === statementRefused ? earlier + 1 : 0 };
    return number === statementRefused && earlier < channelChangesMax;
  }

  async #exclusively(work: () => Promise<void>): Promise<void> {
    if (this.#isPolling) return;
    this.#isPolling = true;
    try {
      await this.#check.run(work);
    } catch (thrown) {
      endOnAssertion(thrown);
      this.#options.parts.logger.warn('applier-unknown', { reason: messageOf(thrown) });
    } finally {
      this.#isPolling = false;
    }
  }

  async #poll(): Promise<void> {
    const { parts, repairs, server, onChange } = this.#options;
    const following = server();
    if (following === null) return;
    const { admin } = following;
    const failure = await this.#failureOf(following);
    if (failure === null || (await this.#retryCarefully(failure, admin))) return;
    const freeBytes = await parts.server.freeBytes();
    if (server()?.admin !== admin) return;
    const before = this.replicationStop;
    const isReplayed = repairs.isReplayed(failure.gtid);
    const nowMs = parts.clock.monotonicMs();
    const remedy = this.#policy.failed(failure, { nowMs, freeBytes, isReplayed });
    if (before?.gtid !== failure.gtid) {
      parts.logger.warn('applier-stands-still', { ...failure, isReplayed });
      onChange();
    }
    this.#reportStop(following.appliedIndex);
    repairs.stuck(this.#policy.lasting);
    await this.#remedy(remedy, failure, admin);
  }

  async #remedy(remedy: Remedy, failure: ApplierFailure, admin: ServerAdmin): Promise<void> {
    const { onUntrusted } = this.#options;
    const trust = classifyApplierFailure(failure, remedy);
    if (trust.kind !== 'fine') {
      onUntrusted(trust);
    } else if (remedy === 'follow-again') {
      await this.restartReplication(`its relay log is damaged: ${failure.error}`);
    } else if (remedy === 'try-again') {
      const errorKind = classifyApplierError(failure);
      await this.#tryAgain(admin, errorKind.kind === 'server' ? errorKind.plugin : null);
    }
  }

  /** If MySQL names no GTID, the first missing one has failed, because it commits in log order. */
  async #failureOf(following: FollowingServer): Promise<ApplierFailure | null> {
    const failure = await following.admin.applierFailure();
    if (failure === null || failure.gtid !== '') return failure;
    const missing = await this.#options.parts.ledger.missingIn(following.executed);
    return missing === null ? null : { ...failure, gtid: formatGtid(missing.gtid) };
  }

  async #tryAgain(admin: ServerAdmin, plugin: string | null): Promise<void> {
    const { logger } = this.#options.parts;
    if (plugin !== null) {
      try {
        await admin.installPlugin(plugin);
        logger.warn('plugin-installed', { plugin });
      } catch (thrown) {
        logger.warn('plugin-missing', { plugin, reason: messageOf(thrown) });
      }
    }
    await admin.applyAgain();
  }

  #reportStop(appliedIndex: number): void {
    const { parts, report } = this.#options;
    const isAnotherAhead = parts.raft.status.peers.some(
      (peer) =>
        peer.isConnected && peer.kind === 'voter' && Number(peer.appliedIndex) > appliedIndex,
    );
    const reason = 'its server cannot apply what is committed';
    report({ kind: 'cannot-apply', reason, isAnotherAhead });
  }
}
