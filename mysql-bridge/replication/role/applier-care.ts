import { messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import { formatGtid } from '../../formats/binlog/gtid.ts';
import { GtidSet } from '../../formats/binlog/gtid-set.ts';
import type { Repairs } from '../repair/repairs.ts';
import { isApplierError } from '../server/replica-status.ts';
import type { BridgeParts, ServerAdmin } from './bridge-parts.ts';
import { type ApplierFailure, judgeApplierError, statementRefused } from './core/applier-errors.ts';
import { ApplierPolicy, type Remedy, type Standstill } from './core/applier-policy.ts';
import { judgeApplierFailure, type Trust } from './core/server-trust.ts';
import { reseedText, standstillText } from './core/standstill-text.ts';

/** A server that follows, as it was last seen. */
export interface FollowingServer {
  readonly admin: ServerAdmin;
  readonly executed: GtidSet;
  readonly appliedIndex: number;
}

export interface ApplierCareOptions {
  readonly parts: BridgeParts;
  readonly repairs: Repairs;
  /** The server that follows or catches up; null when none does. */
  readonly server: () => FollowingServer | null;
  /** Discards the relay log, and connects to the feed again. */
  readonly followAgain: (admin: ServerAdmin) => Promise<void>;
  /** The server must be restarted. */
  readonly onJudged: (trust: Trust) => void;
  /** It stands still, or goes on. */
  readonly onChange: () => void;
}

/**
 * Looks after an applier that stopped with an error: retries the transaction, and reports to the
 * repair machine if it keeps failing. The server keeps running.
 */
export class ApplierCare {
  readonly #options: ApplierCareOptions;
  readonly #policy = new ApplierPolicy();
  #isLooking = false;
  #refusedGtid = '';

  constructor(options: ApplierCareOptions) {
    this.#options = options;
  }

  get standstill(): Standstill | null {
    return this.#policy.standstill;
  }

  /** In words, for `status`, beside what is wrong with replication by MySQL's own words. */
  complaintsWith(faults: readonly string[]): readonly string[] {
    const { standstill } = this;
    const { status, wish } = this.#options.repairs.current;
    if (standstill !== null) {
      // MySQL says the same, and no way out of it.
      const others = faults.filter((fault) => !isApplierError(fault));
      return [standstillText(standstill, status), ...others];
    }
    if (wish !== null) return [`${wish.reason}. ${reseedText(status.waitsFor)}`, ...faults];
    // Damaged pages are a problem of their own in `status`.
    if (status.waitsFor === null || status.cause === 'damaged') return faults;
    return [`its server is to be rebuilt, and waits: ${status.waitsFor}`, ...faults];
  }

  /** What the server has executed by now. */
  executed(executed: GtidSet): void {
    const { standstill } = this;
    if (standstill === null || !GtidSet.parse(standstill.gtid).subtract(executed).isEmpty) return;
    this.#policy.forget();
    this.#options.parts.logger.info('applier-goes-on', { gtid: standstill.gtid });
    this.#options.repairs.stuck(null);
    this.#options.onChange();
  }

  /**
   * There is another server, or will be: what the old one could not apply says nothing about it.
   */
  forget(): void {
    this.#policy.forget();
  }

  /**
   * The applier has stopped with an error, and is looked at again every two seconds. Never rejects.
   */
  look(): Promise<void> {
    return this.#alone(() => this.#look());
  }

  /**
   * The server has applied nothing since the last poll, although it is behind. A careful retry
   * begins from here, without waiting for the next `look`. Never rejects.
   */
  async stalled(): Promise<void> {
    const following = this.#options.server();
    if (following === null || this.#options.parts.replay === undefined) return;
    await this.#alone(async () => {
      const failure = await this.#failureOf(following);
      if (failure !== null) await this.#retryCarefully(failure, following.admin);
    });
  }

  /** False if the feed has no other form of the transaction. */
  async #retryCarefully(failure: ApplierFailure, admin: ServerAdmin): Promise<boolean> {
    const { parts, repairs, server, followAgain, onJudged } = this.#options;
    const { kind } = judgeApplierError(failure);
    if (server()?.admin !== admin) return false;
    // The feed has sent SQL, and the channel only has to allow that. This is no standstill.
    if (failure.number === statementRefused) {
      await admin.applyAgain();
      return true;
    }
    if (kind !== 'data' && kind !== 'server') return false;
    if (failure.gtid !== this.#refusedGtid) parts.onRefusal?.();
    this.#refusedGtid = failure.gtid;
    if (parts.replay?.retry(failure) !== true) return false;
    repairs.stuck(null);
    try {
      await followAgain(admin);
    } catch (thrown) {
      const reason = `replication could not be restarted: ${messageOf(thrown)}`;
      if (server()?.admin === admin) onJudged({ kind: 'restart', reason });
    }
    return true;
  }

  async #alone(work: () => Promise<void>): Promise<void> {
    if (this.#isLooking) return;
    this.#isLooking = true;
    try {
      await work();
    } catch (thrown) {
      endOnAssertion(thrown);
      this.#options.parts.logger.warn('applier-unknown', { reason: messageOf(thrown) });
    } finally {
      this.#isLooking = false;
    }
  }

  async #look(): Promise<void> {
    const { parts, repairs, server, onChange } = this.#options;
    const following = server();
    if (following === null) return;
    const { admin } = following;
    const failure = await this.#failureOf(following);
    if (failure === null || (await this.#retryCarefully(failure, admin))) return;
    const freeBytes = await parts.server.freeBytes();
    if (server()?.admin !== admin) return;
    const before = this.standstill;
    const isReplayed = repairs.isReplayed(failure.gtid);
    const nowMs = parts.clock.monotonicMs();
    const remedy = this.#policy.failed(failure, { nowMs, freeBytes, isReplayed });
    if (before?.gtid !== failure.gtid) {
      parts.logger.warn('applier-stands-still', { ...failure, isReplayed });
      onChange();
    }
    this.#handOn(following.appliedIndex);
    repairs.stuck(this.#policy.lasting);
    await this.#remedy(remedy, failure, admin);
  }

  async #remedy(remedy: Remedy, failure: ApplierFailure, admin: ServerAdmin): Promise<void> {
    const { onJudged } = this.#options;
    const trust = judgeApplierFailure(failure, remedy);
    if (trust.kind !== 'fine') {
      onJudged(trust);
    } else if (remedy === 'try-again') {
      const judgement = judgeApplierError(failure);
      await this.#tryAgain(admin, judgement.kind === 'server' ? judgement.plugin : null);
    }
  }

  /** Without a name it is the first that is missing: a server commits in the order of the log. */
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

  /**
   * A leader that cannot apply the log makes way for a member that has more of it. Without one it
   * stays, and says why.
   */
  #handOn(appliedIndex: number): void {
    const { raft } = this.#options.parts;
    const { role, peers } = raft.status;
    if (role !== 'leader') return;
    const isAhead = peers.some(
      (peer) =>
        peer.isConnected && peer.kind === 'voter' && Number(peer.appliedIndex) > appliedIndex,
    );
    if (isAhead) raft.abdicate('its server cannot apply what is committed, and another has more');
  }
}
