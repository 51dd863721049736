import { randomUUID } from 'node:crypto';
import type { CheckHost } from '../../admin/check-routes.ts';
import type { PeerAccess } from '../../admin/client/peer-request.ts';
import { answerOf, comparedPeer } from '../../admin/compare-peer.ts';
import { OperationalError } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { keepPlan } from '../../cluster/keep-plan.ts';
import type { CheckStatus, ClusterStatus } from '../../cluster/status/node-status.ts';
import { BackgroundCheck } from '../../mysql-bridge/compare/background-check.ts';
import {
  type CheckReport,
  type CheckSummary,
  summaryOf,
} from '../../mysql-bridge/compare/check-report.ts';
import { type CheckRunOptions, runCheck } from '../../mysql-bridge/compare/check-run.ts';
import {
  type CompareAnswers,
  type ComparedNode,
  CompareError,
  type CompareName,
  type CompareReply,
  type CompareRequest,
} from '../../mysql-bridge/compare/compare-protocol.ts';
import { Comparer } from '../../mysql-bridge/compare/comparer.ts';
import type { FeedValve } from '../../mysql-bridge/compare/feed-valve.ts';
import type { BinlogIntake } from '../../mysql-bridge/intake/binlog-intake.ts';
import type { TransactionLedger } from '../../mysql-bridge/ledger/transaction-ledger.ts';
import { keepPrimary } from '../../mysql-bridge/repair/keep-primary.ts';
import type { Bridge } from '../../mysql-bridge/role/bridge.ts';
import type { SqlConnection } from '../../mysql-bridge/server/sql-connection.ts';
import type { Verification } from '../../mysql-bridge/verify/verification.ts';
import { isWithoutState } from '../../raft/core/membership.ts';
import type { Raft } from '../../raft/raft-api.ts';
import type { NodeConfig } from '../config/config-schema.ts';
import type { World } from '../world.ts';

export interface CompareWiring {
  readonly config: NodeConfig;
  readonly world: Pick<World, 'clock' | 'comparedNode'>;
  readonly logger: Logger;
  readonly raft: Raft;
  readonly ledger: TransactionLedger;
  readonly bridge: Bridge;
  readonly valve: FeedValve;
  readonly intake: { readonly current: BinlogIntake | null };
  /** A new connection to this node's server. */
  readonly connect: () => SqlConnection;
  /** Null in a world in which statements are not verified. */
  readonly verification: () => Verification | null;
  readonly cluster: () => Promise<ClusterStatus>;
  /** To the admin ports of the others. */
  readonly access: PeerAccess;
}

/** This node's part in comparisons, and comparisons that begin here. */
export class NodeComparison implements CheckHost {
  readonly #wiring: CompareWiring;
  readonly #comparer: Comparer;
  readonly #background: BackgroundCheck;
  #running = 0;
  #last: CheckSummary | null = null;
  #ended: Promise<void> = Promise.resolve();

  constructor(wiring: CompareWiring) {
    const { config, world, bridge, intake } = wiring;
    const { clock } = world;
    this.#wiring = wiring;
    this.#comparer = new Comparer({
      ...wiring,
      clock,
      node: config.node,
      role: () => bridge.state.kind,
      intake: () => intake.current,
      onFlush: () => wiring.verification()?.flush(),
      onOutvoted: (names) => bridge.repairs.outvoted(names),
      onVerified: (order) => wiring.verification()?.verified(order),
      onReseed: (order) => bridge.repairs.overruled(order),
    });
    this.#background = new BackgroundCheck({
      clock,
      logger: wiring.logger,
      pauseMs: config.check.pauseMinutes * 60_000,
      // Alone, there is nobody to compare with.
      isPrimary: () => bridge.state.kind === 'primary' && wiring.raft.status.peers.length > 0,
      check: (signal) =>
        this.#run({
          wanted: [],
          signal,
          onProgress: () => undefined,
          isBackground: true,
          share: config.check.percent / 100,
        }),
    });
  }

  /** Begins to compare by itself, unless that is turned off. */
  open(): void {
    if (this.#wiring.config.check.percent > 0) this.#ended = this.#background.run();
  }

  get status(): CheckStatus {
    return { isRunning: this.#running > 0, last: this.#last };
  }

  compare(request: CompareRequest): Promise<CompareReply> {
    return this.#comparer.reply(request);
  }

  async check(order: Parameters<CheckHost['check']>[0]): Promise<CheckReport> {
    return await this.#run({ ...order, isBackground: false, share: 1 });
  }

  async keep(order: Parameters<CheckHost['keep']>[0]): Promise<CheckReport> {
    const { cluster, world } = this.#wiring;
    const plan = keepPlan(await cluster(), order.primary);
    if (!plan.isPrimary) {
      throw new OperationalError('ADMIN_REFUSED', `${order.primary} must be the primary first`);
    }
    const nodes = this.nodes(order.signal);
    const report = await keepPrimary({ ...order, ...plan, nodes, clock: world.clock });
    this.#last = summaryOf(report);
    return report;
  }

  async close(): Promise<void> {
    this.#background.stop();
    this.#comparer.close();
    await this.#ended;
  }

  async #run(order: Omit<CheckRunOptions, 'nodes' | 'clock'>): Promise<CheckReport> {
    this.#running += 1;
    try {
      const { clock } = this.#wiring.world;
      const report = await runCheck({ ...order, nodes: this.nodes(order.signal), clock });
      if (order.wanted.length === 0) this.#last = summaryOf(report);
      return report;
    } finally {
      this.#running -= 1;
    }
  }

  /**
   * All members that have a server: who they are is in the log, and where they are in the settings.
   */
  nodes(signal: AbortSignal): readonly ComparedNode[] {
    const { config, access, raft, world } = this.#wiring;
    const { incoming } = raft.status.membership;
    const logged = incoming.filter((member) => !isWithoutState(member)).map(({ id }) => id);
    // A node that waits to be added knows of nobody.
    const ids = incoming.length === 0 ? config.members.map(({ id }) => id) : logged;
    if (world.comparedNode !== undefined) return ids.map(world.comparedNode);
    const session = randomUUID();
    return ids.map((id): ComparedNode => {
      if (id === config.node) return this.#self(session);
      const member = config.members.find((one) => one.id === id);
      if (member !== undefined) return comparedPeer(member, { session, access, signal });
      const reason = `${id} is not among the members in node.yaml of ${config.node}`;
      return { id, ask: () => Promise.reject(new CompareError('unreachable', reason)) };
    });
  }

  #self(session: string): ComparedNode {
    const comparer = this.#comparer;
    return {
      id: this.#wiring.config.node,
      async ask<Name extends CompareName>(
        name: Name,
        details: CompareRequest<Name>['with'],
      ): Promise<CompareAnswers[Name]> {
        const request = { name, session, with: details } as CompareRequest;
        return answerOf(await comparer.reply(request)) as CompareAnswers[Name];
      },
    };
  }
}
