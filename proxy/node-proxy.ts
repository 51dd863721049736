import { assert, assertNever } from '../base/assert.ts';
import { messageOf } from '../base/errors.ts';
import { hostResolver } from '../base/host-resolver.ts';
import type { StatementBatch } from '../mysql-bridge/formats/sql/committed-statement.ts';
import { AccountLookups } from './account-lookups.ts';
import type { AdmissionEvent } from './admission-messages.ts';
import { AdmissionService } from './admission-service.ts';
import { claimPorts } from './claim-ports.ts';
import { CommitRounds } from './commit-rounds.ts';
import type { KillNotice } from './core/client-error.ts';
import type { SuspectDigest } from './core/suspect-statements.ts';
import { reviewDefinitions } from './definition-review.ts';
import { holdWhenSafe } from './hold-attempts.ts';
import { HoldingsService } from './holdings-service.ts';
import { LeadershipRounds } from './leadership-rounds.ts';
import { LockWaiters } from './lock-waiters.ts';
import { awaitLongWork } from './long-work.ts';
import { encodeClientError } from './mysql-errors.ts';
import { type PortName, type ProxyCertificates, type ProxyOptions, portNames } from './options.ts';
import {
  type AccountStatus,
  type HoldOptions,
  type HoldOutcome,
  isSameView,
  type Proxy as ProxyContract,
  type ProxyCounts,
  type ProxyView,
  type SessionList,
} from './proxy-api.ts';
import { ReaderExit } from './reader-exit.ts';
import { SessionDrain } from './session-drain.ts';
import { SessionLists } from './session-lists.ts';
import { type RaftPosition, SharedGate } from './shared-gate.ts';
import { SharedMovedIds } from './shared-moved-ids.ts';
import { SharedServedIds } from './shared-served-ids.ts';
import { SharedTimings } from './shared-timings.ts';
import { StatementHold } from './statement-hold.ts';
import { type MainServices, serve } from './worker/main-requests.ts';
import type { FromWorker, ToWorker } from './worker/worker-messages.ts';
import { WorkerBarrier } from './worker-barrier.ts';
import { WorkerPool, type WorkerPoolOptions, type Workers } from './worker-pool.ts';

/** How often the lease is copied to shared memory. A lease lasts many times longer. */
const leaseCopyMs = 10;

/** The ports and threads that the proxy runs on. The simulation has its own implementation. */
export interface ProxyPlatform {
  /** Returns the addresses that will be listened on. Rejects with the FatalError PORT_TAKEN. */
  claimPorts(addresses: ProxyOptions['addresses']): Promise<ProxyOptions['addresses']>;
  createWorkers(options: WorkerPoolOptions): Workers;
}

/** Worker threads, and the ports of this machine. */
export const systemPlatform: ProxyPlatform = {
  claimPorts,
  createWorkers: (options) => new WorkerPool(options),
};

/**
 * The proxy on the main thread. It publishes permissions and quorum rounds through shared memory,
 * and sends everything else to the workers as messages.
 */
export class NodeProxy implements ProxyContract {
  readonly #options: ProxyOptions;
  readonly #platform: ProxyPlatform;
  readonly #gate: SharedGate;
  /** The times of commits, from the acknowledgement to the answer. */
  readonly timings: SharedTimings = SharedTimings.allocate();
  /** Counts the node's committed proposals as quorum rounds. */
  readonly commitRounds: CommitRounds;
  /** Ends the sessions of a node that goes out of service. */
  readonly drain: SessionDrain;
  readonly #rounds: LeadershipRounds;
  readonly #hold: StatementHold;
  readonly #readerExit: ReaderExit;
  readonly #holdings: HoldingsService;
  readonly #lists: SessionLists;
  readonly #barrier: WorkerBarrier;
  readonly #services: MainServices;
  readonly #admission: AdmissionService | null;
  #pool: Workers | null = null;
  readonly #opening = Promise.withResolvers<void>();
  #addresses: ProxyOptions['addresses'];
  #view: ProxyView = { readWrite: null, readOnly: null };
  #stopLeaseCopies: (() => void) | null = null;
  /** Counts the requests to hold and to release statements. Each supersedes the earlier ones. */
  #holdRequests = 0;
  readonly #beingKilled = new Set<number>();

  constructor(options: ProxyOptions, platform: ProxyPlatform = systemPlatform) {
    assert(options.workers > 0, 'a proxy has at least one worker');
    this.#options = options;
    this.#platform = platform;
    this.#addresses = options.addresses;
    this.#gate = SharedGate.allocate(options.workers);
    this.commitRounds = new CommitRounds(this.#gate, () => this.#wakeWaitingWorkers());
    this.#rounds = new LeadershipRounds({
      gate: this.#gate,
      host: options.host,
      clock: options.clock,
      logger: options.logger,
      onConfirmed: () => this.#wakeWaitingWorkers(),
    });
    this.#holdings = new HoldingsService(options.readHoldings);
    const accounts = new AccountLookups(options, () => this.#gate.accountsVersion);
    const waiters = new LockWaiters((blockers) => this.#holdings.lockWaits(blockers));
    this.#services = {
      lookUpUser: async ({ user, hasTls }) => {
        const isBehind = (await options.mayLogIn?.(user)) === false;
        const lookup = await accounts.ask(user, { hasTls });
        await this.#admission?.catchUpWith(lookup?.accounts ?? []);
        return lookup && isBehind ? { ...lookup, isBehind } : lookup;
      },
      rememberPassword: async ({ user, password }) => accounts.remember(user, password),
      survey: () => this.#holdings.survey(),
      holdings: (connectionId) => this.#holdings.session(connectionId),
      waitedFor: (sessions) => waiters.waitedFor(sessions.worker, sessions),
      findCommit: async (question) => (await options.findCommit?.(question)) ?? 'unknown',
      isCommitted: async (gtids) => (await options.isCommitted?.(gtids).catch(() => false)) ?? true,
      reviewDefinitions: (question) => reviewDefinitions(options, question),
      readSettings: async () => await this.#admission?.readSettings(),
      killQuery: async (connectionId) => await this.#admission?.killQuery(connectionId),
      killAbandoned: (connectionId) => {
        options.logger.warn('abandoned-statement-killed', { connectionId });
        return this.#kill([connectionId]);
      },
      resolveHost: (host) => hostResolver.resolve(host),
    };
    const post = (worker: number, event: AdmissionEvent): void =>
      this.#pool?.post(worker, { kind: 'admission', event });
    const backend = options.admission;
    this.#admission = backend ? new AdmissionService({ ...options, backend, post }) : null;
    this.#barrier = new WorkerBarrier(options.workers);
    this.#lists = new SessionLists(options.workers, () =>
      this.#pool?.postAll({ kind: 'list-sessions' }),
    );
    const postAll = (message: ToWorker): void => this.#pool?.postAll(message);
    const parts = { gate: this.#gate, clock: options.clock, workers: options.workers, postAll };
    this.drain = new SessionDrain(parts);
    this.#hold = new StatementHold(parts);
    this.#readerExit = new ReaderExit(parts);
  }

  /** The ports listened on, once open. */
  get ports(): Readonly<Record<PortName, number>> {
    const entries = portNames.map((name) => [name, this.#addresses[name].port]);
    return Object.fromEntries(entries) as Record<PortName, number>;
  }

  async open(): Promise<void> {
    assert(this.#pool === null, 'a proxy is opened once');
    const { audit, clock, limits, logger, readMode, reservedUsers, workers } = this.#options;
    const { balancers = [], nodeCredentials, passwords, serverTrust, tls } = this.#options;
    this.#addresses = await this.#platform.claimPorts(this.#options.addresses);
    const settings = {
      workers,
      gateBuffer: this.#gate.buffer,
      // Sessions come to the primary by two ports.
      movedIdsBuffer: SharedMovedIds.allocate(2 * limits.sessionsMax).buffer,
      timingsBuffer: this.timings.buffer,
      addresses: this.#addresses,
      tls: tls ?? null,
      serverTrust: serverTrust ?? null,
      serverSocket: this.#options.serverSocket,
      addressKey: this.#options.addressKey,
      requiresTls: this.#options.requiresTls,
      nodeCredentials,
      passwords: passwords ?? new Map<string, string>(),
      balancers,
      confirmedOnce: this.#options.confirmedOnce,
      confirmedEach: this.#options.confirmedEach,
      limits,
      readMode,
      reservedUsers,
      hasAdmission: this.#admission !== null,
      administrator: this.#options.administrator,
      serverSettings: this.#options.serverSettings,
      audit: audit && { ...audit.settings, servedIdsBuffer: SharedServedIds.allocate().buffer },
    };
    const pool = this.#platform.createWorkers({
      workers,
      settings,
      logger,
      onMessage: (worker, message) => this.#receive(worker, message),
    });
    try {
      await pool.open();
    } catch (thrown) {
      await pool.terminate();
      throw thrown;
    }
    this.#pool = pool;
    this.#opening.resolve();
    this.#admission?.open();
    pool.postAll({ kind: 'view', view: this.#view });
    if (readMode === 'lease') {
      this.#stopLeaseCopies = clock.every(leaseCopyMs, () => this.#copyLease());
    }
  }

  async close(): Promise<void> {
    this.#stopLeaseCopies?.();
    this.#rounds.close();
    this.#admission?.close();
    this.closeGate('the node is closing');
    this.#hold.end({ isHandedOver: false });
    await this.#pool?.close();
    this.#lists.end();
    this.#barrier.end();
    this.#pool = null;
    this.#readerExit.end();
  }

  /**
   * Cheap enough to call after every commit: workers get a message only if the view has changed, or
   * if it opens the local replica to read-only sessions.
   */
  setView(view: ProxyView): void {
    const isChanged = !isSameView(view, this.#view);
    this.#view = view;
    // The view alone would end the sessions that can move.
    if (view.isPromoting === true && this.#gate.epoch('read-only') !== 0)
      void this.endLocalReadOnlySessions();
    const mayServeReadOnly = view.readOnly?.kind === 'local' && !this.#readerExit.isRunning;
    const opens = mayServeReadOnly && this.#gate.epoch('read-only') === 0;
    if (opens) this.#gate.open('read-only');
    if (isChanged || opens) this.#pool?.postAll({ kind: 'view', view });
  }

  /**
   * Call this in the turn in which Raft's status changes: a vote of a new term must not leave while
   * the workers still report the old one.
   */
  followRaft(status: RaftPosition & { readonly commitIndex: number }): void {
    this.#gate.setRaftPosition(status);
    this.followCommits(status.commitIndex);
  }

  /** A recent commit index shortens the search of the log for the outcome of a command. */
  followCommits(commitIndex: number): void {
    this.#gate.setCommitIndex(commitIndex);
  }

  /** Resolves when the workers run. */
  get opened(): Promise<void> {
    return this.#opening.promise;
  }

  /** Takes the committed statements of the Raft log, for the audit log, once it is `opened`. */
  followStatements(batch: StatementBatch): void {
    this.#pool?.postAll({ kind: 'statements', batch });
  }

  openGate(term: number): void {
    this.timings.forgetAcks();
    this.#gate.setTerm(term);
    this.#gate.open('gate');
    this.#options.logger.info('gate-opened', { term });
    if (this.#stopLeaseCopies !== null) this.#copyLease();
    this.#pool?.postAll({ kind: 'gate-changed' });
    this.#rounds.wake();
  }

  closeGate(reason: string): void {
    if (this.#gate.epoch('gate') === 0) return;
    this.#gate.close('gate');
    this.#options.logger.info('gate-closed', { reason });
    this.#pool?.postAll({ kind: 'gate-changed' });
  }

  renewPermissions(untilMs: number): void {
    this.#gate.renew(untilMs);
  }

  async endLocalReadOnlySessions(): Promise<void> {
    if (this.#gate.epoch('read-only') !== 0) this.#holdings.forgetEnvironment();
    this.#gate.close('read-only');
    if (this.#pool !== null) await this.#readerExit.run();
  }

  /** See `SharedGate.setFreshAsOf`. */
  setFreshAsOf(ms: number | null): void {
    this.#gate.setFreshAsOf(ms);
    if (ms !== null) this.#admission?.fresher();
  }

  /** The accounts that have settings, and the descriptions of settings that are wrong. */
  get accounts(): {
    readonly status: readonly AccountStatus[];
    readonly faults: readonly string[];
  } {
    return this.#admission?.limits ?? { status: [], faults: [] };
  }

  /** Sets the statements that may have crashed a server, which sessions refuse or watch. */
  setSuspects(suspects: readonly SuspectDigest[]): void {
    this.#pool?.postAll({ kind: 'suspects', suspects });
  }

  /** Sets how many reads on the local primary go to `ProxyOptions.onReads`, at most. */
  sampleReads(perSecond: number): void {
    this.#pool?.postAll({ kind: 'sample-reads', perSecond: perSecond / this.#options.workers });
  }

  /** Applies to new connections. */
  setCertificates(certificates: ProxyCertificates): void {
    this.#pool?.postAll({ kind: 'certificates', certificates });
  }

  /** Replaces `ProxyOptions.passwords`. */
  setPasswords(passwords: ReadonlyMap<string, string>): void {
    this.#pool?.postAll({ kind: 'passwords', passwords });
  }

  /** Sets the host parts of the local server's accounts. */
  setAccountHosts(hosts: readonly string[]): void {
    this.#pool?.postAll({ kind: 'account-hosts', hosts });
  }

  /** Call this before a change of the local server's accounts or settings can take effect. */
  forgetLogins(): void {
    this.#gate.advanceAccountsVersion();
  }

  endReaders(connectionIds: readonly number[]): void {
    this.#pool?.postAll({ kind: 'end-readers', connectionIds });
  }

  setDiskFull(isFull: boolean): void {
    this.#gate.setDiskFull(isFull);
  }

  /** Call this before the statement is killed, so that its client gets the reason. */
  async announceFillsDisk(connectionId: number, ends: 'statement' | 'session'): Promise<void> {
    const code = ends === 'session' ? 'PROXY_SESSION_FILLS_DISK' : 'PROXY_STATEMENT_FILLS_DISK';
    const packet = encodeClientError({ code, sequence: 0 });
    await this.announceKill(connectionId, { code, packet, endsSession: ends === 'session' });
  }

  async announceKill(connectionId: number, notice: KillNotice): Promise<void> {
    this.#pool?.postAll({ kind: 'kill-notice', connectionId, notice });
    await this.awaitWorkers();
  }

  async holdStatements(options: HoldOptions): Promise<HoldOutcome> {
    const { deadlineMs, holdMsMax = deadlineMs, waitsFirst = false, beforeHold } = options;
    const epoch = this.#gate.epoch('gate');
    this.#holdRequests += 1;
    const request = this.#holdRequests;
    const isGivenUp = (): boolean =>
      request !== this.#holdRequests || epoch !== this.#gate.epoch('gate');
    const wait = { clock: this.#options.clock, deadlineMs };
    const longWork = (): ReturnType<typeof awaitLongWork> =>
      awaitLongWork(() => this.listSessions(), wait);
    const sessions = waitsFirst ? await longWork() : [];
    if (sessions.length === 0) await beforeHold?.();
    if (sessions.length > 0 || isGivenUp()) return { kind: 'blocked', sessions };
    // Without workers there are no sessions, and no worker would report that.
    if (this.#pool === null) return { kind: 'quiet' };
    this.#holdings.prepare();
    if (!waitsFirst) return await this.#hold.begin(deadlineMs);
    const lockHolders = (): Promise<readonly number[]> => this.#holdings.lockHolders();
    const hold = this.#hold;
    return await holdWhenSafe({ ...wait, hold, holdMsMax, lockHolders, longWork, isGivenUp });
  }

  releaseStatements(outcome: 'aborted' | 'handed-over'): void {
    this.#holdRequests += 1;
    // The gate closes first, or a worker that has not got the message would pass held statements.
    if (outcome === 'handed-over') this.closeGate('leadership is handed over');
    this.#hold.end({ isHandedOver: outcome === 'handed-over' });
  }

  /** Settles when the workers have handled all that was sent to them so far. */
  async awaitWorkers(): Promise<void> {
    const pool = this.#pool;
    if (pool !== null) await this.#barrier.pass(() => pool.postAll({ kind: 'barrier' }));
  }

  /** Lists the sessions of clients on this node's server. */
  async sessions(): Promise<SessionList> {
    return await this.#holdings.addObstacles(await this.listSessions());
  }

  /** Like `sessions`, but does not ask the server what they hold. */
  async listSessions(): Promise<SessionList> {
    return this.#pool === null ? { sessions: [], total: 0 } : await this.#lists.read();
  }

  /** The ports that have as many sessions as they may have. */
  get fullPorts(): readonly PortName[] {
    const { sessionsMax } = this.#options.limits;
    return portNames.filter((port) => this.#gate.sessions(port) >= sessionsMax);
  }

  counts(): ProxyCounts {
    const gate = this.#gate;
    return {
      readWriteSessions: gate.sessions('readWrite') + gate.sessions('forwardReadWrite'),
      readOnlySessions: gate.sessions('readOnly') + gate.sessions('forwardReadOnly'),
      refusedSessions: gate.refusedSessions,
      heldResponses: gate.heldResponses,
      moves: gate.moves,
    };
  }

  #receive(worker: number, message: FromWorker): void {
    switch (message.kind) {
      case 'round-wanted':
        this.#rounds.wake();
        break;
      case 'request':
        void serve(this.#services, message).then((answer) => this.#pool?.post(worker, answer));
        break;
      case 'admission':
        this.#admission?.receive(worker, message.request);
        break;
      case 'idle':
        this.#hold.idlePeriod(worker);
        break;
      case 'quiet':
        this.#hold.quiet(worker);
        break;
      case 'blocking':
        this.#hold.blocking(worker, message.sessions);
        break;
      case 'barrier':
        this.#barrier.receive(worker);
        break;
      case 'sessions':
        this.#lists.receive(worker, message.list);
        break;
      case 'lingering':
        void this.#killLingering(message.connectionIds);
        break;
      case 'suspect-ended':
        this.#options.onStatement?.({ kind: 'ended', digest: message.digest });
        break;
      case 'statement-cut':
        this.#options.onStatement?.({ ...message, kind: 'cut' });
        break;
      case 'reads':
        this.#options.onReads?.(message.samples);
        break;
      case 'audit':
        this.#options.audit?.write(worker, message.batch);
        break;
      case 'read-only-ended':
        this.#readerExit.receive(worker);
        break;
      case 'log':
        this.#options.logger.warn(message.event, message.fields);
        break;
      case 'listening':
      case 'listen-failed':
      case 'closed':
        break;
      default:
        assertNever(message);
    }
  }

  #wakeWaitingWorkers(): void {
    for (let worker = 0; worker < this.#options.workers; worker += 1) {
      if (this.#gate.takeWaiting(worker)) this.#pool?.post(worker, { kind: 'confirmed' });
    }
  }

  #copyLease(): void {
    if (this.#gate.epoch('gate') === 0) return;
    this.#gate.setLease(BigInt(Math.floor(this.#options.host.leaseUntilMs() * 1e6)));
  }

  /** A connection has one attempt at a time. The workers ask again while connections remain. */
  async #killLingering(connectionIds: readonly number[]): Promise<void> {
    const ids = connectionIds.filter((id) => !this.#beingKilled.has(id));
    if (ids.length === 0) return;
    for (const id of ids) this.#beingKilled.add(id);
    await this.#kill(ids);
    for (const id of ids) this.#beingKilled.delete(id);
  }

  async #kill(connectionIds: readonly number[]): Promise<void> {
    await this.#options.killConnections(connectionIds).catch((thrown: unknown) => {
      this.#options.logger.warn('kill-failed', { reason: messageOf(thrown) });
    });
  }
}
