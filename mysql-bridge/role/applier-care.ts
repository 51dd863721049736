import { messageOf } from '../../base/errors.ts';
import { endOnAssertion } from '../../base/fatal.ts';
import { formatGtid } from '../binlog/gtid.ts';
import { GtidSet } from '../binlog/gtid-set.ts';
import { isApplierError } from '../server/replica-status.ts';
import type { BridgeParts, ServerAdmin } from './bridge-parts.ts';
import { type ApplierFailure, judgeApplierError } from './core/applier-errors.ts';
import { ApplierPolicy, type Remedy, type Standstill } from './core/applier-policy.ts';
import { judgeApplierFailure, type Trust } from './core/server-trust.ts';
import { reseedText, standstillText } from './core/standstill-text.ts';
import type { Rebuilds } from './rebuilds.ts';

/** A server that follows, as it was last seen. */
export interface FollowingServer {
  readonly admin: ServerAdmin;
  readonly executed: GtidSet;
  readonly appliedIndex: number;
}

export interface ApplierCareOptions {
  readonly parts: BridgeParts;
  readonly rebuilds: Rebuilds;
  /** The server that follows or catches up; null when none does. */
  readonly server: () => FollowingServer | null;
  /** Discards the relay log, and connects to the feed again. */
  readonly followAgain: (admin: ServerAdmin) => Promise<void>;
  /** Its server cannot go on as it is. If it is to be rebuilt, its turn has come. */
  readonly onJudged: (trust: Trust) => void;
  /**
   * A transaction keeps failing. Answers whether the server is reseeded from the primary for it.
   */
  readonly onStuck: (standstill: Standstill) => Promise<boolean>;
  /** It stands still, or goes on. */
  readonly onChange: () => void;
}

/**
 * Looks after an applier that stopped with an error: its server runs on, and is started, helped or
 * given up as `ApplierPolicy` says.
 */
export class ApplierCare {
  readonly #options: ApplierCareOptions;
  readonly #policy = new ApplierPolicy();
  #isLooking = false;

  constructor(options: ApplierCareOptions) {
    this.#options = options;
  }

  get standstill(): Standstill | null {
    return this.#policy.standstill;
  }

  /** In words, for `status`, beside what is wrong with replication by MySQL's own words. */
  complaintsWith(faults: readonly string[]): readonly string[] {
    const { standstill } = this;
    const { waitsFor, reseedReason } = this.#options.rebuilds;
    if (standstill !== null) {
      // MySQL says the same, and no way out of it.
      const others = faults.filter((fault) => !isApplierError(fault));
      return [standstillText(standstill, waitsFor, reseedReason !== null), ...others];
    }
    if (reseedReason !== null) return [`${reseedReason}. ${reseedText(waitsFor)}`, ...faults];
    if (waitsFor === null) return faults;
    return [`its server is to be rebuilt from the log, and waits: ${waitsFor}`, ...faults];
  }

  /** What the server has executed by now. */
  executed(executed: GtidSet): void {
    const { standstill } = this;
    if (standstill === null || !GtidSet.parse(standstill.gtid).subtract(executed).isEmpty) return;
    this.#policy.forget();
    this.#options.parts.logger.info('applier-goes-on', { gtid: standstill.gtid });
    this.#options.rebuilds.withdraw();
    this.#options.rebuilds.getsOn(true);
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
    const { parts, server, followAgain, onJudged } = this.#options;
    const { kind } = judgeApplierError(failure);
    if (server()?.admin !== admin || (kind !== 'data' && kind !== 'server')) return false;
    if (parts.replay?.retry(failure) !== true) return false;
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
    const { parts, rebuilds, server, onChange } = this.#options;
    const following = server();
    if (following === null) return;
    const { admin } = following;
    const failure = await this.#failureOf(following);
    if (failure === null || (await this.#retryCarefully(failure, admin))) return;
    const freeBytes = await parts.server.freeBytes();
    if (server()?.admin !== admin) return;
    const before = this.standstill;
    const isReplayed = rebuilds.covers(failure.gtid);
    const nowMs = parts.clock.monotonicMs();
    const remedy = this.#policy.failed(failure, { nowMs, freeBytes, isReplayed });
    if (before?.gtid !== failure.gtid) {
      parts.logger.warn('applier-stands-still', { ...failure, isReplayed });
      onChange();
    }
    if (isReplayed && rebuilds.reseedReason === null) rebuilds.withdraw();
    // Not at its first failure: a plug-in that is missing, say, is there a moment later.
    if (remedy === 'wait' && isReplayed) {
      rebuilds.getsOn(judgeApplierError(failure).kind === 'passing');
    }
    this.#handOn(following.appliedIndex);
    const { standstill, isLasting } = this.#policy;
    const isReseeded =
      standstill !== null && isLasting && (await this.#options.onStuck(standstill));
    if (!isReseeded || remedy === 'try-again') await this.#remedy(remedy, failure, admin);
  }

  async #remedy(remedy: Remedy, failure: ApplierFailure, admin: ServerAdmin): Promise<void> {
    const { rebuilds, onJudged } = this.#options;
    const trust = judgeApplierFailure(failure, remedy);
    if (trust.kind === 'rebuild' && !(await rebuilds.mayRebuild(failure.gtid))) return;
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
