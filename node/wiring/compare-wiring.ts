import { randomUUID } from 'node:crypto';
import { OperationalError } from '../../base/errors.ts';
import type { CheckReporting } from '../../base/failing-checks.ts';
import type { Logger } from '../../base/logger.ts';
import { BackgroundCheck } from '../../mysql-bridge/consistency/compare/background-check.ts';
import {
  type CheckProgress,
  type CheckReport,
  type CheckSummary,
  summaryOf,
} from '../../mysql-bridge/consistency/compare/check-report.ts';
import { runCheck } from '../../mysql-bridge/consistency/compare/check-run.ts';
import type {
  CompareAnswers,
  ComparedNode,
  CompareName,
  CompareReply,
  CompareRequest,
} from '../../mysql-bridge/consistency/compare/compare-protocol.ts';
import { Comparer } from '../../mysql-bridge/consistency/compare/comparer.ts';
import { keepPrimary } from '../../mysql-bridge/consistency/compare/keep-primary.ts';
import type { PausableFeed } from '../../mysql-bridge/consistency/compare/pausable-feed.ts';
import { TablespaceAges } from '../../mysql-bridge/consistency/compare/tablespace-ages.ts';
import { CompareError } from '../../mysql-bridge/consistency/repair/compare-error.ts';
import type { CopySource } from '../../mysql-bridge/consistency/repair/copy-source.ts';
import type { RebuildHistory } from '../../mysql-bridge/consistency/repair/rebuild-history.ts';
import { RepairTarget } from '../../mysql-bridge/consistency/row-repair/repair-target.ts';
import { SqlRowTransaction } from '../../mysql-bridge/consistency/row-repair/row-transaction.ts';
import type { Verification } from '../../mysql-bridge/consistency/verify/verification.ts';
import { keptNodes } from '../../mysql-bridge/consistency/verify/verified-state.ts';
import { storedTable } from '../../mysql-bridge/formats/sql/table-names.ts';
import type { BinlogIntake } from '../../mysql-bridge/replication/intake/binlog-intake.ts';
import type { TransactionLedger } from '../../mysql-bridge/replication/ledger/transaction-ledger.ts';
import type { Bridge } from '../../mysql-bridge/replication/role/bridge.ts';
import { isServerUp } from '../../mysql-bridge/replication/role/core/role-servers.ts';
import type { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { hasLowerCaseNames } from '../../mysql-bridge/server/options/option-names.ts';
import { isWithoutState } from '../../raft/core/membership.ts';
import type { Raft } from '../../raft/raft-api.ts';
import type { CheckHost } from '../admin/check-routes.ts';
import type { PeerAccess } from '../admin/client/peer-request.ts';
import { answerOf, comparedPeer } from '../admin/compare-peer.ts';
import { keepPlan } from '../cluster/keep-plan.ts';
import type { CheckStatus, ClusterStatus } from '../cluster/status/node-status.ts';
import type { NodeConfig } from '../config/config-schema.ts';
import { dataPath } from '../directory/layout.ts';
import type { World } from '../world.ts';

export interface CompareWiring extends CheckReporting {
  readonly config: NodeConfig;
  readonly world: Pick<
    World,
    'clock' | 'comparedNode' | 'openRowTransaction' | 'stateFile' | 'takeInventory'
  >;
  readonly logger: Logger;
  readonly raft: Raft;
  readonly ledger: TransactionLedger;
  readonly bridge: Bridge;
  readonly feed: PausableFeed;
  readonly intake: { readonly current: BinlogIntake | null };
  /** A new connection to this node's server. */
  readonly connect: () => SqlConnection;
  readonly verification: () => Verification;
  readonly cluster: () => Promise<ClusterStatus>;
  /** The credentials for the admin ports of other nodes. */
  readonly access: PeerAccess;
  readonly copies: CopySource;
  readonly rebuilds: RebuildHistory;
}

const minutesOfDay = 24 * 60;

/** Runs the consistency checks that begin on this node, and takes part in those of others. */
export class NodeComparison implements CheckHost {
  readonly rowRepairs: RepairTarget;
  readonly #wiring: CompareWiring;
  readonly #comparer: Comparer;
  readonly #background: BackgroundCheck;
  readonly #ages: TablespaceAges;
  /** The progress of each check that an operator has started here. */
  readonly #running = new Map<object, CheckProgress>();
  #keeps: string | null = null;
  #last: CheckSummary | null = null;
  #ended: Promise<void> = Promise.resolve();

  constructor(wiring: CompareWiring) {
    const { config, world, bridge, intake } = wiring;
    const { clock } = world;
    this.#wiring = wiring;
    const lastIndex = (): number => wiring.raft.status.lastIndex;
    this.#ages = new TablespaceAges({ connect: wiring.connect, lastIndex });
    this.rowRepairs = buildRepairTarget(wiring);
    this.#comparer = new Comparer({
      ...wiring,
      ages: this.#ages,
      clock,
      node: config.node,
      role: () => bridge.state.kind,
      intake: () => intake.current,
      ticket: () => wiring.verification().ticket,
      kept: () => keptNodes(config.node, wiring.verification().status),
      prepare: async (request) => await wiring.verification().prepare(request),
      changed: (request) => wiring.verification().changed(request),
      onFlush: () => wiring.verification().flush(),
      onDamage: (damage) => bridge.repairs.damaged(damage),
      onRecord: (record) => this.#background.receive(record),
      onRepair: (request) => this.rowRepairs.step(request),
      repairProgress: () => this.rowRepairs.progress,
      onEnd: () => void this.rowRepairs.stop(),
      onOutvoted: (names) => bridge.repairs.outvoted(names),
      onVerified: (request) => wiring.verification().verified(request),
      onChecked: async (request) => await wiring.verification().checked(request),
      onDiffers: async (request) => await wiring.verification().differences.change(request),
      onDisputed: async (request) => await wiring.verification().disputed(request),
      onReseed: (request) => bridge.repairs.overruled(request),
    });
    const { percent, pauseMinutes, minutesPerDay } = config.check;
    this.#background = new BackgroundCheck({
      clock,
      logger: wiring.logger,
      checks: wiring.checks,
      file: world.stateFile(dataPath(config.dataDirectory, 'check')),
      pauseMs: pauseMinutes * 60_000,
      share: percent / 100,
      dailyMs: (minutesPerDay ?? (minutesOfDay * percent) / 100) * 60_000,
      // A single server has nothing to compare with.
      isPrimary: () => bridge.state.kind === 'primary' && this.#serverIds.length > 1,
      nodes: (signal) => this.nodes(signal),
      onFindings: (summary) => {
        this.#last = summary;
      },
    });
    this.#watchStarts();
  }

  /** Starts the background check, unless it is turned off. */
  open(): void {
    this.#ended = this.#background.run();
  }

  get status(): CheckStatus {
    const background = this.#background.status;
    const [progress = null] = this.#running.values();
    const isRunning = (progress ?? background.progress) !== null;
    return {
      isRunning,
      last: this.#last,
      progress,
      background,
      ...(this.#keeps !== null && { keeps: this.#keeps }),
    };
  }

  compare(request: CompareRequest): Promise<CompareReply> {
    return this.#comparer.reply(request);
  }

  async check(request: Parameters<CheckHost['check']>[0]): Promise<CheckReport> {
    const { clock } = this.#wiring.world;
    const nodes = this.nodes(request.signal);
    const isLowerCase = hasLowerCaseNames(this.#wiring.config.mysql.options);
    const wanted = request.wanted.map((name) => storedTable(name, isLowerCase));
    return await this.#run(request, (onProgress) =>
      runCheck({ ...request, wanted, nodes, clock, onProgress, isBackground: false }),
    );
  }

  async keep(request: Parameters<CheckHost['keep']>[0]): Promise<CheckReport> {
    const { cluster, world, copies, verification } = this.#wiring;
    const plan = keepPlan(await cluster(), request.primary);
    if (!plan.isPrimary) {
      throw new OperationalError('ADMIN_REFUSED', `${request.primary} must be the primary first`);
    }
    const nodes = this.nodes(request.signal);
    this.#keeps = request.primary;
    const report = await this.#run({ ...request, wanted: [] }, (onProgress) =>
      keepPrimary({ ...request, ...plan, nodes, copies, clock: world.clock, onProgress }),
    ).finally(() => {
      this.#keeps = null;
    });
    verification().recheck();
    return report;
  }

  async close(): Promise<void> {
    this.#background.stop();
    this.#comparer.close();
    this.#ages.forget();
    await this.#ended;
  }

  #watchStarts(): void {
    const { bridge, world } = this.#wiring;
    let before = bridge.state.kind;
    bridge.onState(({ kind }) => {
      if (kind === 'starting') this.#ages.forget();
      else if (before === 'starting' && isServerUp(kind)) void world.takeInventory?.(this.#ages);
      before = kind;
    });
  }

  /** Runs a check that an operator has requested. */
  async #run(
    request: Parameters<CheckHost['check']>[0],
    compare: (onProgress: (progress: CheckProgress) => void) => Promise<CheckReport>,
  ): Promise<CheckReport> {
    try {
      const report = await compare((progress) => {
        this.#running.set(request, progress);
        request.onProgress(progress);
      });
      if (request.wanted.length > 0) return report;
      this.#last = summaryOf(report);
      await this.#background.compared(this.#last);
      return report;
    } finally {
      this.#running.delete(request);
    }
  }

  get #serverIds(): readonly string[] {
    const { config, raft } = this.#wiring;
    const { incoming } = raft.status.membership;
    const logged = incoming.filter((member) => !isWithoutState(member)).map(({ id }) => id);
    // A node that waits to be added has no members in its log yet.
    return incoming.length === 0 ? config.members.map(({ id }) => id) : logged;
  }

  /**
   * All members with a MySQL. Their ids come from the log, and their addresses from the settings.
   */
  nodes(signal: AbortSignal): readonly ComparedNode[] {
    const { config, access, world } = this.#wiring;
    const ids = this.#serverIds;
    const session = randomUUID();
    return ids.map((id): ComparedNode => {
      if (world.comparedNode !== undefined) return world.comparedNode(id, session);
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

function buildRepairTarget(wiring: CompareWiring): RepairTarget {
  const { bridge, config, connect, feed, world } = wiring;
  const savedRowsPath = dataPath(config.dataDirectory, 'replacedRows');
  const isPinned = (): boolean => feed.isPinned;
  const target = new RepairTarget({
    ...wiring,
    clock: world.clock,
    history: wiring.rebuilds,
    admin: () => bridge.repairAdmin,
    isReplica: () => bridge.state.kind === 'replica',
    openTransaction:
      world.openRowTransaction ??
      (() => new SqlRowTransaction({ connect, isPinned, savedRowsPath })),
  });
  // The applier of a new leader must not wait for the locks of a repair.
  bridge.onState(({ kind }) => {
    if (kind !== 'replica') void target.stop();
  });
  return target;
}
