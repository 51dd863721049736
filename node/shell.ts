import type { Clock } from '../base/clock.ts';
import { FailingChecks } from '../base/failing-checks.ts';
import { addressText } from '../base/host.ts';
import type { Logger } from '../base/logger.ts';
import { schedule } from '../base/scheduler.ts';
import type { CommitTimings } from '../mysql-bridge/replication/intake/commit-timings.ts';
import { ReadMeter } from '../mysql-bridge/server/disk/read-meter.ts';
import { createProxy, type NodeProxy, type ProxyOptions } from '../proxy/index.ts';
import { type NodeId, nodeId } from '../raft/core/types.ts';
import type { Raft, RaftStatus } from '../raft/raft-api.ts';
import { AccessWatch } from './access-watch.ts';
import type { AdminServerOptions } from './admin/admin-server.ts';
import type { AdminAccess } from './admin/request-guard.ts';
import type { RetireOptions } from './admin/retire-route.ts';
import type { AuditLog } from './audit/audit-log.ts';
import { FeedPosition } from './audit/feed-position.ts';
import { SettingChanges } from './audit/setting-changes.ts';
import { BackupLeases } from './cluster/backup-leases.ts';
import { BackupRecordFile } from './cluster/backup-records.ts';
import type { ClusterLink } from './cluster/cluster-link.ts';
import { ClusterWatch } from './cluster/cluster-watch.ts';
import { type DrainedParts, NodeDrain } from './cluster/drain.ts';
import type { LocalMember } from './cluster/local-member.ts';
import { Operations } from './cluster/operations.ts';
import { withoutOutsiders } from './cluster/outsiders.ts';
import { type ClusterOptions, Peers } from './cluster/peers.ts';
import type { LatencyReport } from './cluster/status/latency-report.ts';
import { type ForwardingFault, type NodeStatus, reachedOf } from './cluster/status/node-status.ts';
import { ranksIn } from './cluster/status/rank.ts';
import { SuccessorWait } from './cluster/successor-wait.ts';
import { ClusterMonitor } from './cluster/timeline/monitor.ts';
import type { EventTimeline } from './cluster/timeline/timeline.ts';
import { AccountFiles, type NamedAccounts } from './config/account-files.ts';
import type { MemberConfig, NodeConfig } from './config/config-schema.ts';
import { isWitness, ownMember } from './config/own-member.ts';
import { directoryFormats } from './directory/data-directory.ts';
import { dataPath } from './directory/layout.ts';
import { adminAccess } from './identity/admin-access.ts';
import { type Certificates, OwnCertificates } from './identity/own-certificates.ts';
import type { Lifetime } from './lifetime.ts';
import { MemberBook } from './member-book.ts';
import { DiskSyncWatch } from './status/disk-sync-watch.ts';
import { DnsWatch } from './status/dns-watch.ts';
import { ForwardingWatch } from './status/forwarding-watch.ts';
import { HalfOpenWatch } from './status/half-open-watch.ts';
import { latencyReport } from './status/latency-report-view.ts';
import { shellProblems } from './status/own-problems.ts';
import { packageVersion } from './version.ts';
import { proxyAudit, statementFeed } from './wiring/audit-wiring.ts';
import { proxyOptions } from './wiring/proxy-options.ts';
import type { ShellWorld } from './world.ts';

export interface ShellOptions extends RetireOptions, Pick<ClusterOptions, 'onRestart'> {
  readonly config: NodeConfig;
  readonly configFile: string | null;
  readonly world: ShellWorld;
  /** Without it, the node keeps no history and no samples. */
  readonly timeline?: EventTimeline;
  /** The caller closes it after `lifetime`. Absent if the audit log is off. */
  readonly audit?: AuditLog | undefined;
  readonly logger: Logger;
}

/** The proxy's access to the local MySQL. */
export type ProxyBackend = Pick<
  ProxyOptions,
  | 'addressKey'
  | 'isOrdered'
  | 'admission'
  | 'host'
  | 'areAccountsSettled'
  | 'findCommit'
  | 'hasTlsAccounts'
  | 'isCommitted'
  | 'killConnections'
  | 'mayLogIn'
  | 'readAccounts'
  | 'readHoldings'
  | 'readPasswordKey'
  | 'reviewDefinitions'
  | 'serverSocket'
  | 'onReads'
  | 'onStatement'
  | 'passwords'
  | 'serverTrust'
>;

/** This node's access to the rest of the cluster. */
export interface ControlPlane {
  readonly local: LocalMember;
  readonly access: AdminAccess;
  readonly link: ClusterLink;
  readonly peers: Peers;
  readonly operations: Operations;
  readonly watch: ClusterWatch;
}

/** The fields of the status that every kind of node fills in the same way. */
export type ShellStatus = Omit<NodeStatus, 'mysql' | 'raft'>;

/**
 * The parts that every kind of node has: settings, certificates, passwords, the client ports and
 * the admin port. A node in degraded mode is only this; a witness adds Raft; a full node also
 * MySQL.
 */
export class NodeShell {
  /** The settings, with a list of members that grows as `book` learns of new ones. */
  readonly config: NodeConfig;
  readonly book: MemberBook;
  readonly self: MemberConfig;
  readonly accounts: AccountFiles;
  readonly accessWatch: AccessWatch;
  readonly audit: AuditLog | undefined;
  readonly certificates: OwnCertificates;
  readonly checks: FailingChecks;
  readonly lifetime: Lifetime;
  readonly drain: NodeDrain;
  readonly successorWait: SuccessorWait;
  readonly clock: Clock;
  readonly logger: Logger;
  /** See `OriginGuardOptions.foreignPeers`. */
  readonly foreignPeers: Set<NodeId> = new Set();
  readonly ownReads: ReadMeter;
  readonly #options: ShellOptions;
  readonly #feedPosition: FeedPosition | undefined;
  readonly #settingChanges: SettingChanges | undefined;
  #settingsCompared: Promise<void> | undefined;
  readonly #startedMs: number;
  readonly #backups: BackupLeases;
  #monitor: ClusterMonitor | undefined;
  readonly #diskSync: DiskSyncWatch;
  readonly #halfOpen: HalfOpenWatch;
  readonly #dns: DnsWatch;
  #forwarding: ForwardingWatch | undefined;

  /** Rejects with FatalError CONFIG_INVALID if the secret or a password file cannot be read. */
  static async create(options: ShellOptions, lifetime: Lifetime): Promise<NodeShell> {
    const book = new MemberBook(options);
    if (options.config.membership === 'declared') {
      book.reloadDeclaration();
      const { world, configFile } = options;
      const reload = async (): Promise<void> =>
        book.reloadDeclaration(await world.readAhead?.([configFile ?? '']));
      const task = schedule(world, 'declaration', { run: reload });
      lifetime.defer(() => void task.stop());
    }
    const checks = new FailingChecks();
    const certificates = await OwnCertificates.make({ ...options, config: book.config, checks });
    const shell = new NodeShell(options, { book, certificates, checks, lifetime });
    await shell.#dns.load();
    await shell.accessWatch.known.load();
    return shell;
  }

  private constructor(
    options: ShellOptions,
    {
      book,
      certificates,
      checks,
      lifetime,
    }: Pick<NodeShell, 'book' | 'certificates' | 'checks' | 'lifetime'>,
  ) {
    this.#options = options;
    this.config = book.config;
    this.book = book;
    this.self = ownMember(options.config);
    this.accounts = new AccountFiles(options);
    this.audit = options.audit;
    lifetime.defer(() => this.audit?.endRunning());
    this.certificates = certificates;
    this.#settingChanges = this.audit && new SettingChanges(this.config, this.audit);
    this.#compareSettings();
    lifetime.defer(async () => await this.#settingsCompared);
    this.checks = checks;
    this.lifetime = lifetime;
    this.clock = options.world.clock;
    this.logger = options.logger;
    this.#startedMs = this.clock.monotonicMs();
    // Backups do not report to witnesses.
    const backup = isWitness(this.config) ? null : this.config.backup;
    const { world } = options;
    const { dataDirectory, drain, members } = this.config;
    this.#feedPosition =
      this.audit && new FeedPosition(dataPath(dataDirectory, 'auditPosition'), this.clock);
    const file = world.openBackupsFile?.(dataDirectory);
    const records = file && new BackupRecordFile(file, this);
    this.#backups = new BackupLeases(this.clock, backup?.target ?? null, records);
    const mark = world.openDrainMark?.(dataDirectory);
    this.drain = new NodeDrain({ ...drain, mark, clock: this.clock, logger: this.logger });
    this.successorWait = new SuccessorWait({
      waitMsMax: drain.successorWaitMs,
      clock: this.clock,
      logger: this.logger,
    });
    this.accessWatch = new AccessWatch({
      members,
      files: this.accounts,
      mark: world.openLockMark?.(dataDirectory),
      passwordsFile: world.openPasswordsFile?.(dataDirectory),
      checks,
      clock: this.clock,
      logger: this.logger,
    });
    const probe = world.openSyncProbe?.([
      dataPath(dataDirectory, 'log'),
      dataPath(dataDirectory, 'mysql'),
    ]);
    this.#diskSync = lifetime.own(new DiskSyncWatch(probe, this.clock));
    this.ownReads = new ReadMeter(() => this.#diskSync.readBytes, this.clock);
    this.#halfOpen = new HalfOpenWatch(members, world.findHalfOpenCallers);
    this.#dns = new DnsWatch({
      members,
      resolver: world.hostResolver,
      file: world.openAddressesFile?.(dataDirectory),
      logger: this.logger,
    });
  }

  #compareSettings(): void {
    const inUse = { accounts: this.accounts.current, certificates: this.certificates };
    this.#settingsCompared = this.#settingChanges?.compare(inUse);
  }

  createProxy(backend: ProxyBackend, raft?: Raft): NodeProxy {
    const options = {
      ...proxyOptions(this.config, this.self),
      ...backend,
      audit: this.audit && proxyAudit(this.config, this.audit),
      tls: this.certificates.identity,
      nodeCredentials: this.certificates.credentials,
      clock: this.clock,
      logger: this.logger,
    };
    const proxy = createProxy(options, this.#options.world.proxyPlatform);
    const position = this.#feedPosition;
    if (position && raft)
      this.lifetime.own(statementFeed(proxy, { raft, clock: this.clock, position }));
    return proxy;
  }

  /** `isRemoved` says whether a member was removed from the cluster, as far as this node knows. */
  createControlPlane(local: LocalMember, isRemoved: (id: string) => boolean): ControlPlane {
    // A declared node must be polled, and may poll, before it is a member.
    const hasLeft = (id: string): boolean =>
      isRemoved(id) && this.book.declared?.members.includes(id) !== true;
    const { config, clock, logger } = this;
    const access = adminAccess(config, this.certificates, {
      administrator: () => this.accounts.current.administrator,
      replicated: this.accessWatch,
      hasLeft,
    });
    const { node: self, members } = config;
    // A node that is not a member must be asked before it is added, whatever it held earlier.
    const isOutsider = (id: string): boolean =>
      members.some((one) => one.id === id) && this.foreignPeers.has(nodeId(id)) && !hasLeft(id);
    const link = withoutOutsiders(this.#options.world.createClusterLink(access), isOutsider);
    const options = { self, members, hasLeft, local, link, clock, logger };
    const { timeline } = this.#options;
    this.#monitor = timeline && new ClusterMonitor(timeline, options);
    const peers = new Peers(options);
    const operations = new Operations({ ...options, onRestart: this.#options.onRestart }, peers);
    const watch = new ClusterWatch({ peers, checks: this.checks, clock, logger });
    return { local, access, link, peers, operations, watch };
  }

  /**
   * Opens the client ports, and from then on reloads certificates and passwords when they change.
   * Rejects with FatalError PORT_TAKEN.
   */
  async openClientPorts(
    proxy: NodeProxy,
    listeners: {
      readonly onCertificates?: (certificates: Certificates) => void;
      readonly onAccounts?: (accounts: NamedAccounts) => void;
    } = {},
  ): Promise<void> {
    await this.lifetime.open(proxy);
    this.lifetime.defer(
      this.certificates.keepFresh((renewed) => {
        proxy.setCertificates({ tls: renewed.identity, nodeCredentials: renewed.credentials });
        listeners.onCertificates?.(renewed);
        this.#compareSettings();
      }),
    );
    this.lifetime.defer(
      this.accounts.keepFresh((accounts) => {
        listeners.onAccounts?.(accounts);
        this.accessWatch.filesChanged();
        this.#compareSettings();
      }),
    );
  }

  /** Rejects with FatalError PORT_TAKEN. */
  async openAdminPort(
    control: ControlPlane,
    services: Pick<
      AdminServerOptions,
      'bootstrap' | 'comparison' | 'consumers' | 'entries' | 'log' | 'reads' | 'snapshots'
    > = {},
  ): Promise<void> {
    const { config, clock, logger } = this;
    const { world, onRetire } = this.#options;
    const admin = world.createAdmin({
      ...control,
      ...services,
      audit: this.audit,
      backups: this.#backups,
      monitor: this.#monitor,
      listen: { ...config.listen, port: this.self.adminPort },
      self: config.node,
      members: config.members,
      onRetire,
      clock,
      logger,
    });
    await this.#backups.load();
    await this.lifetime.open(admin);
  }

  /** From now on the node can be drained, and drains itself before it stops. */
  openDrain(proxy: NodeProxy, handOver: DrainedParts['handOver']): void {
    this.lifetime.own(this.drain).open({ sessions: proxy.drain, handOver });
    this.lifetime.drainFirst(() => this.drain.stop());
  }

  /** Starts polling the status of all members, and the primary for the access of accounts. */
  startPolling(
    { watch, access }: ControlPlane,
    raft: Pick<Raft, 'setRanks' | 'status'> | null,
  ): void {
    this.lifetime.defer(this.accessWatch.start(watch, access, raft));
    watch.subscribe((cluster) => raft?.setRanks(ranksIn(cluster)));
    watch.subscribe((cluster) => void this.#halfOpen.update(cluster));
    watch.subscribe((cluster) => {
      const own = reachedOf(cluster).find(({ node }) => node === this.config.node);
      if (own !== undefined) this.#diskSync.countFor([own.pid, own.mysql.pid ?? []].flat());
    });
    watch.subscribe((cluster) => this.#dns.check(cluster));
    watch.subscribe((cluster) => this.#monitor?.update(cluster));
    if (raft !== null) this.#watchForwarding(watch, raft);
    void this.lifetime.own(watch).run();
  }

  get forwardingFaults(): readonly ForwardingFault[] {
    return this.#forwarding?.faults ?? [];
  }

  #watchForwarding(watch: ClusterWatch, raft: Pick<Raft, 'status'>): void {
    const dial = this.#options.world.dialPort;
    if (dial === undefined) return;
    const forwarding = new ForwardingWatch({
      members: this.config.members,
      peers: () => raft.status.peers,
      dial,
      // The routes of the client ports are updated after each poll.
      onChange: () => watch.pollNow(),
      clock: this.clock,
    });
    this.#forwarding = this.lifetime.own(forwarding);
    watch.subscribe(() => forwarding.check());
  }

  status(proxy: NodeProxy, { isGateOpen }: { readonly isGateOpen: boolean }): ShellStatus {
    const { config, self } = this;
    const { newest } = directoryFormats;
    const pendingStop = this.successorWait.status;
    const { secretCheck, oldSecretCheck } = this.certificates.secretStatus;
    return {
      node: config.node,
      clusterId: config.clusterId,
      version: packageVersion,
      pid: process.pid,
      uptimeMs: Math.round(this.#uptimeMs),
      proxy: { ...proxy.counts(), isGateOpen },
      ports: {
        readWrite: config.listen.readWritePort,
        readOnly: config.listen.readOnlyPort,
        binlog: config.listen.binlogPort,
        raft: self.raftPort,
        admin: self.adminPort,
        mysql: config.mysql.port,
      },
      problems: [
        ...shellProblems(this.checks.faults, this.#options.world.isOutOfDescriptors?.()),
        ...(this.audit?.faults ?? []).map((text) => ({ code: 'audit-log' as const, text })),
      ],
      format: { current: newest, newest, mayBeNewCluster: false },
      isTlsRequired: true,
      secretCheck,
      ...(oldSecretCheck !== undefined && { oldSecretCheck }),
      backups: this.#backups.status(),
      ...this.#monitor?.status,
      clockMs: this.clock.wallMs(),
      priority: config.priority,
      zone: config.zone,
      ...(this.book.declared && { declared: this.book.declared }),
      drain: this.drain.state,
      ...(pendingStop && { pendingStop }),
      diskSync: this.#diskSync.times,
      halfOpenFrom: this.#halfOpen.callers,
      dnsFaults: this.#dns.faults,
      forwardingFaults: this.forwardingFaults,
      admin: addressText(self.host, self.adminPort),
      files: {
        config: this.#options.configFile,
        data: config.dataDirectory,
        clusterSecret: config.accounts.clusterSecretFile,
        mysqldLog: dataPath(config.dataDirectory, 'mysqlErrorLog'),
      },
    };
  }

  latency(raft: RaftStatus, timings: CommitTimings, proxy: NodeProxy): LatencyReport {
    return latencyReport({
      node: this.config.node,
      raft,
      uptimeMs: this.#uptimeMs,
      timings: timings.snapshot(),
      ackToClient: proxy.timings.snapshot(),
    });
  }

  get #uptimeMs(): number {
    return this.clock.monotonicMs() - this.#startedMs;
  }
}
