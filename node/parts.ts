import { randomBytes } from 'node:crypto';
import { PausableFeed } from '../mysql-bridge/consistency/compare/pausable-feed.ts';
import type { Verification } from '../mysql-bridge/consistency/verify/verification.ts';
import type { ConsumerLogins } from '../mysql-bridge/consumers/consumer-logins.ts';
import type { AccountChanges } from '../mysql-bridge/replication/ledger/account-changes.ts';
import { CommitFinder } from '../mysql-bridge/replication/ledger/commit-finder.ts';
import { Bridge } from '../mysql-bridge/replication/role/bridge.ts';
import { isServerUp } from '../mysql-bridge/replication/role/core/role-servers.ts';
import { Freshness } from '../mysql-bridge/replication/role/freshness.ts';
import { SqlConnection } from '../mysql-bridge/server/connection/sql-connection.ts';
import type {
  InternalAccount,
  MySqlInstallation,
  MySqlServer,
} from '../mysql-bridge/server/mysql-server.ts';
import { newAddressKey } from '../mysql-bridge/server/process/client-address.ts';
import type { SchemaWatch } from '../mysql-bridge/server/schema/schema-watch.ts';
import type { NodeProxy } from '../proxy/index.ts';
import type { ConsumerHost } from './admin/consumer-routes.ts';
import { changeMembers } from './change-members.ts';
import type { LocalMember, TransferReport } from './cluster/local-member.ts';
import { otherServers } from './cluster/other-servers.ts';
import { PromotionCheck } from './cluster/promotion-check.ts';
import { StatementWatch } from './cluster/statement-watch.ts';
import type { NodeStatus } from './cluster/status/node-status.ts';
import type { ZoneLag } from './cluster/zones/zone-lag.ts';
import { derivePassword, deriveServerId, deriveUuid } from './identity/secrets.ts';
import type { NodeOptions } from './node-options.ts';
import type { ControlPlane, NodeShell, ProxyBackend } from './shell.ts';
import { AccountWatch } from './status/account-watch.ts';
import type { DiskSpaceWatch } from './status/disk-space-watch.ts';
import type { MoveWatch } from './status/move-watch.ts';
import { nodeStatus } from './status/node-status-view.ts';
import { SwitchoverHold } from './switchover-hold.ts';
import { accountBackend, followAccountChanges } from './wiring/account-wiring.ts';
import { bridgeOptions } from './wiring/bridge-options.ts';
import { bridgeParts, type IntakeHolder } from './wiring/bridge-wiring.ts';
import { NodeComparison } from './wiring/compare-wiring.ts';
import { buildConsumerHost, buildConsumerLogins } from './wiring/consumer-wiring.ts';
import { NodeFlow } from './wiring/flow-wiring.ts';
import { NodeGate } from './wiring/gate.ts';
import { internalUser, knownPasswords } from './wiring/proxy-options.ts';
import { linkStatus } from './wiring/raft-wiring.ts';
import { buildReplay, type NodeReplay } from './wiring/replay-wiring.ts';
import { buildSchemaWatch } from './wiring/schema-wiring.ts';
import { extraOptions, serverOptions } from './wiring/server-options.ts';
import { buildSource, type SourceAccess, sourceAccounts } from './wiring/source-wiring.ts';
import { buildDiskSpaceWatch, buildSpace } from './wiring/space-wiring.ts';
import type { NodeStorage } from './wiring/storage-wiring.ts';
import { buildVerification, type RepairFiles, repairFiles } from './wiring/verify-wiring.ts';
import { buildWarming, type NodeWarming } from './wiring/warming-wiring.ts';
import { buildZoneLag } from './wiring/zone-wiring.ts';
import type { NodeSource } from './world.ts';
import type { WriteSpace } from './write-space.ts';

/** The components that exist before the other parts of a node are built. */
export interface NodeFoundation extends Pick<NodeOptions, 'observer' | 'world'> {
  readonly shell: NodeShell;
  readonly storage: NodeStorage;
  readonly installation: MySqlInstallation;
}

/**
 * The parts of a node with MySQL, all built by the constructor. Where two parts need each other,
 * the earlier one gets a function that reads the later one; no part calls it before it is opened.
 */
export class NodeParts {
  /** The password with which MySQL attaches to the binlog port. MySQL allows 32 characters. */
  readonly replicaPassword: string = randomBytes(24).toString('base64url');
  /** The binlog port. */
  readonly source: NodeSource;
  readonly logins: ConsumerLogins;
  readonly server: MySqlServer;
  readonly proxy: NodeProxy;
  readonly bridge: Bridge;
  readonly flow: NodeFlow;
  readonly freshness: Freshness;
  readonly accountChanges: AccountChanges;
  readonly control: ControlPlane;
  readonly zoneLag: ZoneLag;
  readonly comparison: NodeComparison;
  readonly verification: Verification;
  readonly warming: NodeWarming | null;
  readonly #foundation: NodeFoundation;
  /** The account with which this process logs in to its own MySQL. */
  readonly #account: InternalAccount;
  readonly #intake: IntakeHolder = { current: null };
  readonly #repairFiles: RepairFiles;
  readonly #replay: NodeReplay;
  readonly #gate: NodeGate;
  readonly #statements: StatementWatch;
  readonly #promotion: PromotionCheck;
  readonly #accountWatch: AccountWatch;
  readonly #move: MoveWatch | null;
  readonly #schemas: SchemaWatch | null;
  readonly #disk: DiskSpaceWatch;
  readonly #space: WriteSpace;

  constructor(foundation: NodeFoundation) {
    const { shell, storage, installation, world } = foundation;
    const { config, checks, clock, logger, certificates, lifetime } = shell;
    const { raft, ledger } = storage;
    this.#foundation = foundation;
    const account = { user: internalUser, password: derivePassword(certificates.secret, 'mysqld') };
    this.#account = account;
    const feed = new PausableFeed({ ledger, raft, clock });
    const wiring = { config, world, logger, raft, ledger, feed, intake: this.#intake };
    this.logins = buildConsumerLogins(shell);
    this.#replay = this.#buildReplay();
    this.source = buildSource({
      ...wiring,
      ...this.#sourceAccess(),
      installation,
      replay: this.#replay.feed,
    });

    const serverIdentity = world.makeServerIdentity?.();
    const addressKey = config.mysql.clientAddresses ? newAddressKey() : undefined;
    const keys = { secrets: certificates, identity: serverIdentity?.pem ?? null, addressKey };
    const sessions = config.mysql.warmReplicas ? world.createWarmingSessions?.() : undefined;
    this.server = world.createServer({
      ...serverOptions(config, { ...keys, installation, clock, logger }),
      earlySessions: sessions,
    });
    this.proxy = this.#buildProxy({ serverTrust: serverIdentity?.trust ?? null, addressKey });
    raft.onChange((status) => this.proxy.followRaft(status));
    this.#gate = this.#buildGate();
    this.#repairFiles = repairFiles(world, config.dataDirectory);
    this.flow = this.#buildFlow();
    this.bridge = this.#buildBridge();
    this.accountChanges = followAccountChanges(ledger, this);
    this.freshness = lifetime.own(this.#buildFreshness());
    this.control = shell.createControlPlane(this.#localMember(), storage.hasLeft);
    this.#promotion = this.#buildPromotionCheck();
    this.zoneLag = lifetime.own(buildZoneLag(shell, { world, raft, control: this.control }));

    const { proxy, bridge } = this;
    const { access, peers } = this.control;
    this.comparison = new NodeComparison({
      ...wiring,
      checks,
      bridge,
      access,
      connect: () => this.#connect(),
      copies: storage.snapshots.forRepairs,
      rebuilds: this.#repairFiles.rebuilds,
      verification: () => this.verification,
      cluster: () => peers.status(),
    });
    this.#statements = lifetime.own(this.#buildStatementWatch());
    raft.onChange((status) => this.#statements.observeRaft(status));
    this.#accountWatch = lifetime.own(
      new AccountWatch({ bridge, proxy, config, checks, clock, logger }),
    );
    this.#disk = buildDiskSpaceWatch(shell, world);
    this.#space = buildSpace(foundation, this, () => this.#connect());
    const own = { raft, space: this.#space, connect: () => this.#connect() };
    this.warming = sessions ? buildWarming(shell, { ...this, ...own, sessions }) : null;
    this.#move = this.#buildMoveWatch();
    this.#buildSnapshots();
    this.verification = this.#buildVerification();
    this.#schemas = buildSchemaWatch(foundation, this, () => this.#connect());
    shell.accessWatch.followStatements(() => this.verification.newestStatement);
  }

  #buildProxy(keys: Pick<ProxyBackend, 'addressKey' | 'serverTrust'>): NodeProxy {
    const { shell, storage, world } = this.#foundation;
    const { config, clock, lifetime } = shell;
    const { raft, ledger } = storage;
    const waitMs = config.proxy.failoverWaitMs;
    const commits = lifetime.own(new CommitFinder({ raft, clock, waitMs }));
    const backend: ProxyBackend = {
      readHoldings: () => this.bridge.readHoldings(),
      findCommit: (question) => commits.find(question),
      isCommitted: (gtids) => ledger.hasCommitted(gtids),
      isOrdered: (question) => this.#intake.review?.isOrdered(question) === true,
      reviewDefinitions: async (question) => (await this.#schemas?.review(question)) ?? null,
      ...keys,
      passwords: knownPasswords(shell.accounts.current),
      host: { readIndex: () => raft.readIndex(), leaseUntilMs: () => raft.leaseUntilMs() },
      killConnections: (ids) => this.bridge.killConnections(ids),
      ...accountBackend(shell, this, shell.lifetime.own(this.#connect())),
      serverSocket: world.localhostSocket?.(this.server),
      onStatement: (event) => this.#statements.receive(event),
      onReads: (samples) => this.warming?.supplier.add(samples),
    };
    return shell.createProxy(backend, raft);
  }

  #sourceAccess(): SourceAccess {
    const { accessWatch, audit } = this.#foundation.shell;
    const { consumers, known } = accessWatch;
    const accounts = sourceAccounts(known.admitted, this.replicaPassword);
    return { accounts, audit, consumers, logins: this.logins };
  }

  /** Builds the admin port's operations on binlog and gRPC consumers. */
  buildConsumerHost(): ConsumerHost {
    const { shell, storage } = this.#foundation;
    const connection = shell.lifetime.own(this.#connect());
    return buildConsumerHost({
      shell,
      raft: storage.raft,
      bridge: this.bridge,
      gate: this.#gate,
      connection,
    });
  }

  #buildGate(): NodeGate {
    const { observer, shell } = this.#foundation;
    const hold = new SwitchoverHold({
      proxy: this.proxy,
      connection: shell.lifetime.own(this.#connect()),
      kill: (ids) => this.bridge.killConnections(ids),
      isStopping: () => shell.drain.state === 'stopping',
      clock: shell.clock,
      logger: shell.logger,
    });
    return new NodeGate(this.proxy, hold, (term) => observer?.gateChanged(term));
  }

  #buildPromotionCheck(): PromotionCheck {
    const { shell, storage } = this.#foundation;
    const { clock, logger } = shell;
    const { local, peers, watch } = this.control;
    const check = new PromotionCheck({ raft: storage.raft, local, peers, clock, logger });
    watch.subscribe((cluster) => check.update(cluster));
    return check;
  }

  #buildStatementWatch(): StatementWatch {
    const { clock, logger } = this.#foundation.shell;
    const { server, proxy, bridge, control } = this;
    const isFencing = (): boolean => bridge.state.kind === 'fencing';
    return new StatementWatch({ server, proxy, peers: control.peers, isFencing, clock, logger });
  }

  #buildMoveWatch(): MoveWatch | null {
    const { shell, storage, world } = this.#foundation;
    const watch = world.createMoveWatch?.({
      connection: this.#connect(),
      isPrimary: () => this.#gate.isOpen,
      checks: shell.checks,
      committed: async () => {
        await storage.ledger.caughtUpTo(storage.raft.status.commitIndex);
        return storage.ledger.committed;
      },
      clock: shell.clock,
    });
    return watch === undefined ? null : shell.lifetime.own(watch);
  }

  #buildSnapshots(): void {
    const { shell, storage, installation } = this.#foundation;
    const { bridge, server, source, control } = this;
    storage.snapshots.build({
      ...storage,
      bridge,
      server,
      source,
      installation,
      peers: control.peers,
      watch: control.watch,
      checks: shell.checks,
      account: this.#account,
      onDamage: (damage) => bridge.repairs.damaged(damage),
    });
  }

  #connect(): SqlConnection {
    const { clock, openSession } = this.#foundation.world;
    const endpoint = { kind: 'port', port: this.server.adminPort } as const;
    return new SqlConnection({ ...this.#account, endpoint }, clock, openSession);
  }

  #buildReplay(): NodeReplay {
    const { shell, storage, installation, world } = this.#foundation;
    return buildReplay({
      ...storage,
      world,
      logger: shell.logger,
      clusterId: shell.config.clusterId,
      version: installation.version,
      connect: () => this.#connect(),
      role: () => this.bridge.state.kind,
      verification: () => this.verification,
    });
  }

  #buildFlow(): NodeFlow {
    const { shell, storage } = this.#foundation;
    return new NodeFlow(shell, storage, () => ({
      state: this.bridge.state,
      isGateOpen: this.#gate.isOpen,
    }));
  }

  #buildFreshness(): Freshness {
    const { shell, storage } = this.#foundation;
    const freshness = new Freshness({
      raft: storage.raft,
      ledger: storage.ledger,
      replica: () => this.bridge.replica,
      publish: (freshAsOfMs) => this.proxy.setFreshAsOf(freshAsOfMs),
      clock: shell.clock,
    });
    this.bridge.onState((state) => freshness.roleChanged(state));
    return freshness;
  }

  /** Applies the cluster-wide settings to MySQL until the node closes. */
  keepSettings(): void {
    const { shell, world } = this.#foundation;
    const manager = world.createSettingsManager?.({
      server: this.server,
      account: this.#account,
      isServerUp: () => isServerUp(this.bridge.state.kind),
      changes: this.accountChanges,
      checks: shell.checks,
      clock: shell.clock,
      logger: shell.logger,
    });
    if (manager !== undefined) shell.lifetime.own(manager);
  }

  #buildVerification(): Verification {
    const { shell, storage, installation } = this.#foundation;
    const { raft, ledger, snapshots } = storage;
    return buildVerification({
      raft,
      ledger,
      copies: snapshots.forRepairs,
      bridge: this.bridge,
      mysqlVersion: installation.version,
      ...this.#repairFiles,
      connect: () => this.#connect(),
      cluster: (awaited) => this.control.peers.status(awaited && { awaited }),
      nodes: (signal) => this.comparison.nodes(signal),
      checks: shell.checks,
      clock: shell.clock,
      logger: shell.logger,
    });
  }

  #buildBridge(): Bridge {
    const { shell, storage, installation, world } = this.#foundation;
    const { config, logger } = shell;
    const { raft, ledger, timings } = storage;
    const parts = bridgeParts({
      raft,
      ledger,
      backlog: this.flow.backlog,
      server: this.server,
      installation,
      account: this.#account,
      gate: this.#gate,
      world,
      logger,
      checks: shell.checks,
      intake: this.#intake,
      listeners: {
        timings,
        commitRounds: this.proxy.commitRounds,
        flow: this.flow.control,
        onTransaction: (transaction) => this.accountChanges.receive(transaction),
        onErrantWriter: (connectionId) => this.#statements.wroteOnReplica(connectionId),
        onRejected: (rejection) => this.#statements.rejected(rejection),
      },
      rejectedEvents: () => this.#statements.rejectedEvents,
      extraOptions: extraOptions(config),
      dataDirectory: config.dataDirectory,
      otherServers: async () =>
        otherServers(await this.control.peers.status(), raft.status, installation.version),
      copies: storage.snapshots.forRepairs,
      records: {
        ...this.#repairFiles,
        firstUnverified: () => this.verification.firstUnverified,
      },
      newestStatement: () => this.verification.newestStatement,
      onRefusal: () => this.verification.askPrimaryToFlush(),
      compareAll: async (reason) => await this.verification.compareAll(reason),
      dumpServerId: deriveServerId(config.clusterId, `${config.node} dump`),
      dumpUuid: deriveUuid(config.clusterId, `${config.node} dump`),
    });
    const options = bridgeOptions(config, {
      accounts: shell.accounts.current,
      replicaPassword: this.replicaPassword,
      installation,
      account: this.#account,
      port: this.server.port,
      clock: world.clock,
      openSession: world.openSession,
      logger,
    });
    return new Bridge(
      {
        ...parts,
        ...(this.#replay.feed && { replay: this.#replay.feed }),
        beforeServing: async (signal) => {
          await this.comparison.rowRepairs.stop();
          await this.#statements.inherited;
          await this.#promotion.run(signal);
        },
      },
      options,
    );
  }

  #localMember(): LocalMember {
    const { shell, storage } = this.#foundation;
    const { raft, timings, snapshots } = storage;
    return {
      status: () => this.#status(),
      latency: () => shell.latency(raft.status, timings, this.proxy),
      sessions: async () => ({
        ...(await this.proxy.sessions()),
        consumers: shell.accessWatch.consumers.listed,
        blockers: await this.#gate.blockers(),
      }),
      transfer: (...request) => this.#transfer(...request),
      handOver: {
        prepare: (...request) => this.verification.handOver.prepare(...request),
        confirm: (...request) => this.verification.handOver.confirm(...request),
      },
      warm: async () => (await this.warming?.warmer.hurry()) ?? null,
      keepMarked: () => this.bridge.repairs.keep(),
      drain: shell.drain,
      replay: this.#replay.decider,
      changeMembers: (request) => changeMembers(raft, shell.config, request),
      takeSnapshot: () => snapshots.manager.request(),
      suspects: () => this.#statements.suspects(),
      applyStatementRequest: (event) => this.#statements.take(event),
    };
  }

  #status(): NodeStatus {
    const { shell, storage, installation } = this.#foundation;
    return nodeStatus({
      common: shell.status(this.proxy, {
        isGateOpen: this.#gate.isOpen && storage.raft.status.leaderId !== null,
      }),
      config: shell.config,
      raft: storage.raft,
      ledger: storage.ledger,
      bridge: this.bridge,
      freshness: this.freshness,
      flowControl: this.flow.control.status,
      warmth: this.warming?.warmer.status ?? null,
      move: this.#move?.status ?? null,
      zones: this.zoneLag.status,
      proxy: this.proxy,
      server: this.server,
      version: installation.version,
      check: this.comparison.status,
      verification: this.verification.status,
      lostAccounts: this.#accountWatch.problem,
      refusedForms: this.#schemas?.problems ?? [],
      space: this.#space.status,
      disk: this.#disk.status,
      snapshots: storage.snapshots.manager.status,
      ...linkStatus(storage.transport),
      writes: this.control.watch.writes,
      refusedStatements: this.#statements.refused,
      secretProblem: shell.certificates.secretStatus.secretProblem,
      certificate: shell.certificates.validity,
      passwordFaults: [...shell.accounts.faults, ...shell.accessWatch.known.faults],
      nowMs: shell.clock.wallMs(),
    });
  }

  async #transfer(...[target, confirm]: Parameters<Bridge['transfer']>): Promise<TransferReport> {
    const { shell, storage } = this.#foundation;
    const begunMs = shell.clock.monotonicMs();
    const { outcome, reason } = await this.bridge.transfer(target, confirm);
    return {
      outcome,
      reason,
      from: shell.config.node,
      to: outcome === 'handed-over' ? (target ?? storage.raft.status.leaderId) : target,
      durationMs: shell.clock.monotonicMs() - begunMs,
    };
  }
}
