import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import type { TransferReport } from '../admin/admin-server.ts';
import type { AdminAccess } from '../admin/request-guard.ts';
import type { RetireOptions } from '../admin/retire-route.ts';
import { assert } from '../base/assert.ts';
import { ownAddress } from '../base/host.ts';
import type { Logger } from '../base/logger.ts';
import { ClusterWatch } from '../cluster/cluster-watch.ts';
import { otherServers } from '../cluster/other-servers.ts';
import { StatementWatch } from '../cluster/statement-watch.ts';
import type { LatencyReport } from '../cluster/status/latency-report.ts';
import type { NodeStatus } from '../cluster/status/node-status.ts';
import { VersionWatch } from '../cluster/version-watch.ts';
import { FeedValve } from '../mysql-bridge/compare/feed-valve.ts';
import { CommitTimings } from '../mysql-bridge/intake/commit-timings.ts';
import { ledgerPauseMs, TransactionLedger } from '../mysql-bridge/ledger/transaction-ledger.ts';
import { Bridge } from '../mysql-bridge/role/bridge.ts';
import type { MySqlInstallation } from '../mysql-bridge/server/mysql-server.ts';
import { createProxy, type NodeProxy } from '../proxy/index.ts';
import type { StatementNews } from '../proxy/options.ts';
import { changeMembers } from './change-members.ts';
import { AccountFiles } from './config/account-files.ts';
import type { MemberConfig, NodeConfig } from './config/config-schema.ts';
import type { ClusterSecrets } from './config/secret-files.ts';
import { adminAccess } from './identity/admin-access.ts';
import { currentCredentials } from './identity/node-credentials.ts';
import { type Certificates, OwnCertificates } from './identity/own-certificates.ts';
import { derivePassword, deriveServerId, deriveUuid } from './identity/secrets.ts';
import { makeServerIdentity, type ServerIdentity } from './identity/server-identity.ts';
import { MemberBook } from './member-book.ts';
import { AccountWatch } from './status/account-watch.ts';
import { latencyReport } from './status/latency-report-view.ts';
import { nodeStatus } from './status/node-status-view.ts';
import { proxyView } from './status/proxy-view.ts';
import { RoomWatch } from './status/room-watch.ts';
import { stageText } from './status/stage-text.ts';
import { ensureTimeZones } from './time-zones.ts';
import { bridgeParts, type IntakeHolder } from './wiring/bridge-wiring.ts';
import { NodeComparison } from './wiring/compare-wiring.ts';
import { internalUser, knownPasswords, proxyOptions, replicaUser } from './wiring/proxy-options.ts';
import {
  buildRaft,
  linkStatus,
  openLog,
  otherNodesView,
  ownMember,
  requireTls,
} from './wiring/raft-wiring.ts';
import { extraOptions, serverOptions } from './wiring/server-options.ts';
import { NodeSnapshots } from './wiring/snapshot-wiring.ts';
import { buildSource, sourceAccounts } from './wiring/source-wiring.ts';
import type { NodeAdmin, NodeRaft, NodeServer, NodeSource, NodeTransport, World } from './world.ts';

export interface NodeOptions extends RetireOptions {
  readonly config: NodeConfig;
  readonly world: World;
  readonly logger: Logger;
  /** Finds the server program, and fetches it where there is none. */
  readonly locateServer: () => Promise<MySqlInstallation>;
  /** The node cannot go on; the process should close it and end. */
  readonly onFatal: (error: unknown) => void;
  /** `node.yaml`, for what people are told; null when there is none. */
  readonly configFile: string | null;
  /** Told in words what takes long at a start. */
  readonly onProgress: (text: string) => void;
  readonly observer?: NodeObserver;
}

/** Whoever looks into a node, as the simulation does. */
export interface NodeObserver {
  /** The parts are there, and only the log and the ledger are open. */
  built(parts: Pick<Parts, 'bridge' | 'ledger'>): void;
  /** Answers leave the node under this term; null: none do any more. */
  gateChanged(term: number | null): void;
}

interface Parts {
  readonly raft: NodeRaft;
  readonly ledger: TransactionLedger;
  readonly server: NodeServer;
  readonly proxy: NodeProxy;
  readonly bridge: Bridge;
  readonly admin: NodeAdmin;
  readonly statements: StatementWatch;
  readonly watch: ClusterWatch;
  readonly comparison: NodeComparison;
  readonly accounts: AccountWatch;
  readonly room: RoomWatch;
  readonly certificates: OwnCertificates;
}

/**
 * One node: everything in a process, built, opened and closed in one order. What is opened is
 * closed in reverse, whatever fails in between.
 */
export class Node {
  readonly #options: NodeOptions;
  readonly #book: MemberBook;
  readonly #self: MemberConfig;
  readonly #closers: (() => Promise<void>)[] = [];
  readonly #intake: IntakeHolder = { current: null };
  readonly #startedMs: number;
  readonly #timings: CommitTimings;
  readonly #accountFiles: AccountFiles;
  #parts: Parts | null = null;
  #snapshots: NodeSnapshots | undefined;
  #openTerm: number | null = null;
  #version = '';
  #transport: NodeTransport | null = null;
  /** By which its MySQL attaches to the binlog port; at most 32 characters (MySQL manual). */
  readonly #replicaPassword = randomBytes(24).toString('base64url');
  /** Of its MySQL; null where nobody has TLS. */
  readonly #serverIdentity: ServerIdentity | null;

  /** FatalError CONFIG_INVALID when a password file cannot be read. */
  constructor(options: NodeOptions) {
    const { clock } = options.world;
    this.#book = new MemberBook(options);
    this.#options = { ...options, config: this.#book.config };
    this.#self = ownMember(options.config);
    this.#accountFiles = new AccountFiles(options);
    this.#serverIdentity = options.world.tlsIdentity ? makeServerIdentity() : null;
    this.#startedMs = clock.monotonicMs();
    this.#timings = new CommitTimings({
      clock,
      onAck: (connectionId) => this.#acking(connectionId),
    });
  }

  /** Rejects with FatalError or OperationalError; `close` is due in any case. */
  async open(): Promise<void> {
    const { config, logger, world, onFatal, locateServer } = this.#options;
    const { clock } = world;
    const installation = await locateServer();
    this.#version = installation.version;
    const certificates = await OwnCertificates.make({ config, world, logger });
    const { secret } = certificates;

    const store = await openLog({ config, world, logger, onFatal });
    this.#closers.push(() => store.close());

    this.#snapshots = await NodeSnapshots.open(this.#options);
    const { raft, transport, hasLeft } = buildRaft(store, {
      ...{ config, world, logger, onFatal, observer: this.#timings },
      ...(this.#snapshots && { snapshots: this.#snapshots.forRaft }),
      credentials: currentCredentials(certificates),
    });
    this.#transport = transport;
    this.#book.follow(raft, transport);
    this.#closers.push(() => raft.close());

    const ledger = await this.#openLedger(raft);
    this.#closers.push(() => ledger.close());

    const valve = new FeedValve({ ledger, raft, clock });
    const source = buildSource({
      ...{ config, world, logger, raft, ledger, valve, installation, intake: this.#intake },
      accounts: sourceAccounts(this.#accountFiles.current, this.#replicaPassword),
    });
    const server = this.#buildServer(installation, certificates);
    const proxy = this.#buildProxy({ raft, certificates }, () => this.#parts?.bridge ?? null);
    const bridge = this.#buildBridge({ raft, ledger, server, proxy, installation, secret });
    const access = adminAccess(config, certificates, {
      administrator: () => this.#accountFiles.current.administrator,
      hasLeft,
    });
    const account = { user: internalUser, password: derivePassword(secret, 'mysqld') };
    const comparison = new NodeComparison({
      ...{ config, world, logger, raft, ledger, server, bridge, valve, intake: this.#intake },
      ...{ account, access },
    });
    const admin = this.#buildAdmin(raft, access, comparison);
    const versions = new VersionWatch({ bridge, clock, logger });
    const watch = new ClusterWatch({
      ask: () => admin.cluster(),
      onLook: (cluster) => {
        this.#publishView();
        versions.look(cluster);
      },
      ...{ clock, logger },
    });
    const watches = { watch, comparison, ...this.#watch({ server, proxy, bridge, admin }) };
    this.#parts = { raft, ledger, server, proxy, bridge, admin, certificates, ...watches };
    this.#snapshots?.build({ ...this.#parts, store, transport, source, installation, account });

    this.#options.observer?.built(this.#parts);
    await this.#openParts(source, this.#parts);
  }

  async #openParts(source: NodeSource, parts: Parts): Promise<void> {
    const { admin, bridge, comparison, raft, server, watch } = parts;
    const { world } = this.#options;
    await this.#openClientPorts(source, parts);
    raft.onChange(() => this.#publishView());
    bridge.onState((state) => {
      this.#publishView();
      const text = stageText(state);
      if (text !== null) this.#options.onProgress(text);
    });
    await admin.open();
    this.#closers.push(() => admin.close());
    await raft.open();
    void watch.run();
    this.#closers.push(() => Promise.resolve(watch.close()));
    for (const part of [bridge, comparison, this.#snapshots?.keeper])
      this.#closers.push(async () => await part?.close());
    if (!world.exists(server.dataDirectory))
      this.#options.onProgress('initialising its data folder');
    this.#snapshots?.keeper.open();
    await bridge.open();
    comparison.open();
    this.#publishView();
  }

  #watch(
    parts: Pick<Parts, 'admin' | 'bridge' | 'proxy' | 'server'>,
  ): Pick<Parts, 'accounts' | 'room' | 'statements'> {
    const { config, logger, world } = this.#options;
    const shared = { ...parts, clock: world.clock, logger };
    const takesCertificates = config.clientAuthorityFile !== null;
    const watches = {
      statements: new StatementWatch(shared),
      accounts: new AccountWatch({ ...shared, takesCertificates }),
      room: new RoomWatch({ ...shared, read: world.diskUse?.bind(world, config.dataDirectory) }),
    };
    for (const watch of Object.values(watches))
      this.#closers.push(() => Promise.resolve(watch.close()));
    return watches;
  }

  async #openClientPorts(source: NodeSource, parts: Parts): Promise<void> {
    const { bridge, certificates, proxy } = parts;
    if (certificates.identity !== null) source.setCertificate?.(certificates.identity);
    await source.open();
    this.#closers.push(() => source.close());
    await proxy.open();
    this.#closers.push(() => proxy.close());
    const stopRenewing = certificates.keepFresh(({ identity, credentials }) => {
      proxy.setCertificates({ tls: identity, nodeCredentials: credentials });
      if (identity !== null) source.setCertificate?.(identity);
    });
    const stopReading = this.#accountFiles.keepFresh((accounts) => {
      proxy.setPasswords(knownPasswords(accounts));
      source.setAccounts?.(sourceAccounts(accounts, this.#replicaPassword));
      bridge.setAccounts({ appAccount: accounts.app, administrator: accounts.administrator });
    });
    for (const stop of [stopRenewing, stopReading])
      this.#closers.push(() => Promise.resolve(stop()));
  }

  /**
   * Stops in order, politely where nothing can be lost by it. Unless this node is not `isAlone`:
   * then leadership goes to another one first. A broken node closes what it can and keeps quiet
   * about the rest.
   */
  async close(options: { readonly isAlone: boolean; readonly isBroken: boolean }): Promise<void> {
    const { logger } = this.#options;
    const bridge = this.#parts?.bridge;
    if (bridge?.state.kind === 'primary' && !options.isAlone) {
      const { outcome, reason } = await bridge.transfer(null);
      logger.info('transfer-before-stop', { outcome, reason });
    }
    const failures: unknown[] = [];
    // What comes after a part that cannot be closed is closed all the same.
    for (const close of this.#closers.reverse()) {
      try {
        await close();
      } catch (thrown) {
        logger.warn('close-failed', { reason: String(thrown) });
        failures.push(thrown);
      }
    }
    if (failures.length > 0 && !options.isBroken) throw failures[0];
  }

  /** SIGKILL to mysqld, for when `close` hangs. */
  async killServer(): Promise<void> {
    await this.#parts?.server.kill();
  }

  status(): NodeStatus {
    assert(this.#parts !== null, 'status is asked of a node that was built');
    const { config, world } = this.#options;
    const { clock } = world;
    return nodeStatus({
      ...this.#parts,
      config,
      self: this.#self,
      snapshots: this.#snapshots?.keeper.status,
      uptimeMs: clock.monotonicMs() - this.#startedMs,
      isGateOpen: this.#openTerm !== null,
      version: this.#version,
      ...linkStatus(this.#transport),
      writes: this.#parts.watch.writes,
      refusedStatements: this.#parts.statements.refused,
      ...this.#parts.certificates.secretStatus,
      passwordFaults: this.#accountFiles.faults,
      configFile: this.#options.configFile,
      nowMs: clock.wallMs(),
    });
  }

  #latency(): LatencyReport {
    assert(this.#parts !== null, 'latency is asked of a node that was built');
    const { config, world } = this.#options;
    const { raft, proxy } = this.#parts;
    return latencyReport({
      node: config.node,
      raft: raft.status,
      uptimeMs: world.clock.monotonicMs() - this.#startedMs,
      timings: this.#timings.snapshot(),
      ackToClient: proxy.timings.snapshot(),
    });
  }

  #acking(connectionId: number): void {
    this.#parts?.proxy.timings.acking(connectionId, this.#options.world.clock.monotonicMs());
  }

  async #transfer(target: string | null): Promise<TransferReport> {
    assert(this.#parts !== null, 'a transfer is asked of a node that was built');
    const { config, world } = this.#options;
    const { clock } = world;
    const begunMs = clock.monotonicMs();
    const { outcome, reason } = await this.#parts.bridge.transfer(target);
    return {
      outcome,
      reason,
      from: config.node,
      to: outcome === 'handed-over' ? (target ?? this.#parts.raft.status.leaderId) : target,
      durationMs: clock.monotonicMs() - begunMs,
    };
  }

  #publishView(): void {
    if (this.#parts === null) return;
    const { config } = this.#options;
    const { raft, bridge, proxy, watch } = this.#parts;
    watch.look(raft.status.leaderId);
    proxy.setView({
      ...otherNodesView(config, raft, this.#transport),
      ...proxyView({
        self: config.node,
        members: config.members,
        mysqlPort: config.mysql.port,
        raft: raft.status,
        role: bridge.state,
        reason: watch.reason,
      }),
    });
  }

  #openLedger(raft: NodeRaft): Promise<TransactionLedger> {
    const { config, logger, world, onFatal } = this.#options;
    return TransactionLedger.open({
      raft,
      snapshots: this.#snapshots?.shelf,
      checkpointPath: join(config.dataDirectory, 'ledger.json'),
      ...(world.files !== undefined && { checkpointFiles: world.files.checkpoint }),
      ...(world.sizes !== undefined && { limits: world.sizes.ledger }),
      pace: { clock: world.clock, pauseMs: ledgerPauseMs },
      logger,
      onFailure: onFatal,
    });
  }

  #buildServer(installation: MySqlInstallation, secrets: ClusterSecrets): NodeServer {
    const { config, logger, world } = this.#options;
    const identity = this.#serverIdentity?.pem ?? null;
    const { clock } = world;
    return world.createServer(
      serverOptions(config, { installation, secrets, identity, clock, logger }),
    );
  }

  #buildProxy(
    { raft, certificates }: { readonly raft: NodeRaft; readonly certificates: Certificates },
    bridge: () => Bridge | null,
  ): NodeProxy {
    const { config, logger, world } = this.#options;
    const options = {
      ...proxyOptions(config, this.#self),
      tls: certificates.identity,
      serverTrust: this.#serverIdentity?.trust ?? null,
      nodeCredentials: certificates.credentials,
      passwords: knownPasswords(this.#accountFiles.current),
      host: { readIndex: () => raft.readIndex(), leaseUntilMs: () => raft.leaseUntilMs() },
      killConnections: async (ids: readonly number[]) => await bridge()?.killConnections(ids),
      readAccounts: async (users: readonly string[]) => {
        const running = bridge();
        assert(running !== null, 'nobody logs in before a server runs');
        return await running.readAccounts(users);
      },
      onStatement: (news: StatementNews) => this.#parts?.statements.hear(news),
      clock: world.clock,
      logger,
    };
    return createProxy(options, world.proxyPlatform);
  }

  #buildBridge(parts: {
    readonly raft: NodeRaft;
    readonly ledger: TransactionLedger;
    readonly server: NodeServer;
    readonly proxy: NodeProxy;
    readonly installation: MySqlInstallation;
    readonly secret: string;
  }): Bridge {
    const { config, logger, world, observer } = this.#options;
    const { app, administrator } = this.#accountFiles.current;
    const account = { user: internalUser, password: derivePassword(parts.secret, 'mysqld') };
    const timeZones = { ...parts, ...world, account, port: parts.server.port, logger };
    return new Bridge(
      bridgeParts({
        ...parts,
        account,
        world,
        logger,
        intake: this.#intake,
        listeners: { timings: this.#timings, commitRounds: parts.proxy.commitRounds },
        extraOptions: extraOptions(config),
        dataDirectory: config.dataDirectory,
        otherServers: async () => {
          assert(this.#parts !== null, 'a bridge asks once its node is built');
          return otherServers(await this.#parts.admin.cluster(), parts.raft.status);
        },
        snapshots: this.#snapshots?.forBridge,
        dumpServerId: deriveServerId(config.clusterId, `${config.node} dump`),
        dumpUuid: deriveUuid(config.clusterId, `${config.node} dump`),
        gate: {
          openGate: (term) => {
            this.#openTerm = term;
            parts.proxy.openGate(term);
            observer?.gateChanged(term);
          },
          closeGate: (reason) => {
            this.#openTerm = null;
            parts.proxy.closeGate(reason);
            observer?.gateChanged(null);
          },
          endLocalReadOnlySessions: () => parts.proxy.endLocalReadOnlySessions(),
          endReaders: (connectionIds) => parts.proxy.endReaders(connectionIds),
          holdStatements: (options) => parts.proxy.holdStatements(options),
          releaseStatements: (outcome) => parts.proxy.releaseStatements(outcome),
        },
      }),
      {
        source: {
          host: ownAddress(config.listen.host),
          port: config.listen.binlogPort,
          user: replicaUser,
          password: this.#replicaPassword,
        },
        appAccount: app,
        administrator,
        ...(config.mysql.timeZones && { prepare: () => ensureTimeZones(timeZones) }),
        probeTimeoutMs: config.mysql.probeTimeoutMs,
        diskTimeoutMs: config.mysql.diskTimeoutMs,
        transferDeadlineMs: config.transferDeadlineMs,
        readerHoldMs: config.mysql.readerHoldMs,
      },
    );
  }

  #buildAdmin(raft: NodeRaft, access: AdminAccess, comparison: NodeComparison): NodeAdmin {
    const { config, logger, world, onRetire } = this.#options;
    return world.createAdmin({
      listen: { host: config.listen.host, port: this.#self.adminPort },
      self: config.node,
      members: config.members,
      access,
      host: {
        status: () => this.status(),
        latency: () => this.#latency(),
        sessions: async () => (await this.#parts?.proxy.sessions()) ?? { sessions: [], total: 0 },
        transfer: (target) => this.#transfer(target),
        heedStatements: (news) => this.#parts?.statements.take(news),
        changeMembers: (request) => changeMembers(raft, config, request),
        requireTls: () => requireTls(this.#transport),
      },
      comparison,
      ...(this.#snapshots && { snapshots: this.#snapshots.forAdmin }),
      log: raft,
      onRetire,
      logger,
    });
  }
}
