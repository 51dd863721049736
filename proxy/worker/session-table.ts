import { isDeepStrictEqual } from 'node:util';
import { assertNever } from '../../base/assert.ts';
import type { LogEvent } from '../../base/log-events.ts';
import type { LogFields } from '../../base/logger.ts';
import type { ClientErrorCode } from '../core/client-error.ts';
import type { DrainStage } from '../core/drain-rule.ts';
import type { ClientOrigin } from '../core/login/proxy-header.ts';
import { RememberedLogins } from '../core/login/remembered-logins.ts';
import { MoveQueue } from '../core/move/move-queue.ts';
import { ReplicaChoice } from '../core/replica-choice.ts';
import { SuspectStatements } from '../core/suspect-statements.ts';
import type { Survey } from '../holdings-service.ts';
import { confirmingOf, type PortName, type ProxyLimits } from '../options.ts';
import type { ProbeQuorum, ProxyView } from '../proxy-api.ts';
import { SharedGate } from '../shared-gate.ts';
import { SharedMovedIds } from '../shared-moved-ids.ts';
import { SharedServedIds } from '../shared-served-ids.ts';
import { SharedTimings } from '../shared-timings.ts';
import { AbandonedStatements } from './abandoned-statements.ts';
import { AdministratorReserve } from './administrator-reserve.ts';
import { type Binding, bind, isForwarding, isStillWanted, refusalOf } from './binding.ts';
import { Dialer } from './dialer.ts';
import type { IdleWatch } from './idle-watch.ts';
import { LeavingReaders } from './leaving-readers.ts';
import { LostSessionWatch } from './lost-session-watch.ts';
import { MainRequests } from './main-requests.ts';
import type { NodeDialer } from './node-links.ts';
import { ReadSampler } from './read-sampler.ts';
import { refuseClient } from './refuse-client.ts';
import { RoundQueue, type RoundWaiter } from './round-queue.ts';
import { Session } from './session.ts';
import type { Arrival, SessionClient } from './session-client.ts';
import type { SessionHost } from './session-host.ts';
import { SessionListing } from './session-listing.ts';
import type { SessionSocket, SessionWorld } from './session-socket.ts';
import { TermProbes } from './term-probes.ts';
import { UnfinishedLogins } from './unfinished-logins.ts';
import { WorkerAdmission } from './worker-admission.ts';
import { WorkerAudit } from './worker-audit.ts';
import { WorkerHold } from './worker-hold.ts';
import type { FromWorker, ToWorker, WorkerSettings } from './worker-messages.ts';

/** The interval at which time-outs are checked. */
export const sweepMs = 100;
/**
 * While the primary runs this many commands, a further command requests its round only when its
 * response arrives, so that one round serves many (proxy/DESIGN.md).
 */
const crowd = 4;
/** The number of sessions that leave the former primary, or enter the new one, at a time. */
const movesAtOnce = { urgentMax: 2, idleMax: 4 } as const;
/** A full replica refuses a forwarded session before its greeting, so that it can try another. */
const portsWithReserve: readonly PortName[] = ['readWrite', 'readOnly', 'forwardReadWrite'];

/** Owns all sessions of one worker, and applies the main thread's messages to them. */
export class SessionTable implements SessionHost {
  readonly gate: SharedGate;
  readonly world: SessionWorld;
  readonly limits: ProxyLimits;
  readonly usesLease: boolean;
  readonly confirming: SessionHost['confirming'];
  readonly reservedUsers: readonly string[];
  readonly administrator: string | undefined;
  readonly serverSettings: SessionHost['serverSettings'];
  readonly suspects: SuspectStatements = new SuspectStatements();
  readonly main: MainRequests;
  readonly logins: SessionHost['logins'] = new RememberedLogins();
  readonly admission: WorkerAdmission;
  readonly reads: ReadSampler;
  readonly audit: WorkerAudit | null;
  readonly abandoned: AbandonedStatements;
  readonly readers: LeavingReaders;
  readonly movedIds: SharedMovedIds;
  readonly departures: MoveQueue = new MoveQueue(movesAtOnce);
  readonly arrivals: MoveQueue = new MoveQueue(movesAtOnce);
  readonly #settings: WorkerSettings;
  readonly #post: (message: FromWorker) => void;
  readonly #sessions = new Set<Session>();
  readonly #listing = new SessionListing();
  readonly #unfinished = new UnfinishedLogins();
  readonly #lost: LostSessionWatch;
  readonly #hold: WorkerHold;
  readonly #rounds: RoundQueue;
  readonly #dialer: Dialer;
  readonly #timings: SharedTimings;
  readonly #readNowMs: () => number;
  readonly #replicas = new ReplicaChoice();
  readonly #reserves: ReadonlyMap<PortName, AdministratorReserve>;
  #view: ProxyView = { readWrite: null, readOnly: null };
  #probes: TermProbes | null = null;
  #passwords: ReadonlyMap<string, string>;
  #nowMs: number;
  #sessionsEver = 0;
  #turns = 0;
  #turnsEver = 0;
  #isClosing = false;
  #drainStage: DrainStage = 'none';
  #survey: Promise<Survey | null> | null = null;

  constructor(
    settings: WorkerSettings,
    post: (message: FromWorker) => void,
    world: SessionWorld,
    links: NodeDialer,
  ) {
    this.#settings = settings;
    this.#passwords = settings.passwords;
    this.world = world;
    this.#nowMs = this.#monotonicMs();
    this.#post = post;
    this.movedIds = new SharedMovedIds(settings.movedIdsBuffer);
    this.main = new MainRequests(post);
    this.abandoned = new AbandonedStatements({
      workers: settings.workers,
      kill: (connectionId) => void this.main.ask('killAbandoned', connectionId),
    });
    this.gate = new SharedGate(settings.gateBuffer);
    this.#timings = new SharedTimings(settings.timingsBuffer);
    this.#readNowMs = () => this.#monotonicMs();
    this.admission = new WorkerAdmission({
      worker: settings.worker,
      main: this.main,
      hasServer: settings.hasAdmission === true,
      post: (request) => post({ kind: 'admission', request }),
      readNowMs: this.#readNowMs,
      hasCommitted: (connectionId) => this.#timings.isAcked(connectionId),
    });
    this.reads = new ReadSampler({
      suspects: this.suspects,
      readNowMs: this.#readNowMs,
      post: (samples) => post({ kind: 'reads', samples }),
    });
    this.audit = settings.audit
      ? new WorkerAudit({
          ...settings.audit,
          servedIds: new SharedServedIds(settings.audit.servedIdsBuffer),
          recordsUnserved: settings.worker === 0,
          wallMs: Date.now,
          monotonicMs: () => this.#nowMs,
          commitIndex: () => this.gate.commitIndex,
          post: (batch) => post({ kind: 'audit', batch }),
        })
      : null;
    this.limits = settings.limits;
    this.usesLease = settings.readMode === 'lease';
    this.confirming = (user) => confirmingOf(user, settings);
    this.reservedUsers = settings.reservedUsers;
    this.administrator = settings.administrator;
    this.serverSettings = settings.serverSettings;
    this.#dialer = new Dialer(settings, this, links);
    this.#lost = new LostSessionWatch(settings.worker, this, () => this.#view);
    this.#rounds = new RoundQueue(this.gate, settings.worker);
    const reserved = settings.administrator === undefined ? [] : portsWithReserve;
    this.#reserves = new Map(reserved.map((port) => [port, this.#newReserve(port)]));
    this.readers = new LeavingReaders(post);
    this.#hold = new WorkerHold({
      sessions: this.#sessions,
      readNowMs: this.#readNowMs,
      turnsEver: () => this.#turnsEver,
      onQuiet: () => {
        this.#survey = null;
      },
      post,
    });
  }

  get nowMs(): number {
    return this.#nowMs;
  }

  get isCrowded(): boolean {
    return this.#turns >= crowd;
  }

  countTurn(change: 1 | -1): void {
    this.#turns += change;
    if (change === 1) this.#turnsEver += 1;
  }

  get isEmpty(): boolean {
    return this.#sessions.size === 0;
  }

  /** No time-out is pending, so sweeps can stop until the next session arrives. */
  get isIdle(): boolean {
    return this.isEmpty && this.readers.stage === 'none' && this.audit?.isIdle !== false;
  }

  /** `origin` is the client's address. */
  accept(client: SessionSocket, port: PortName, origin: ClientOrigin, readsFrames = false): void {
    const isFramed = readsFrames && isForwarding(port);
    const arrival = { socket: client, port, origin, readsFrames: isFramed };
    const reserve = this.#reserves.get(port);
    // The node that forwards a read-only session then tries another replica.
    if (port === 'forwardReadOnly' && this.#drainStage !== 'none') client.destroy();
    else if (this.#isClosing) this.#refuse(arrival);
    else if (this.#admit(port)) this.#start(arrival);
    else if (reserve === undefined) this.#refuse(arrival);
    else reserve.accept(arrival, this.#nowMs);
  }

  /** Counts a new session at its port, if the port is not full or a login can be displaced. */
  #admit(port: PortName): boolean {
    if (this.gate.admitSession(port, this.limits.sessionsMax)) return true;
    const displaced = this.#unfinished.nextToGiveWay(port, this.#nowMs);
    if (displaced === null) return false;
    // The new session is counted first, so that no other worker can take the freed slot.
    this.gate.admitSession(port, Number.POSITIVE_INFINITY);
    displaced.displace();
    return true;
  }

  /** The session has been counted at its port. */
  #start(arrival: Arrival, onClosed?: () => void): Session {
    const { worker, workers } = this.#settings;
    this.#sessionsEver += 1;
    const id = this.#sessionsEver * workers + worker;
    const session: Session = new Session(id, arrival, this, () => {
      this.#closed(session);
      onClosed?.();
    });
    this.#sessions.add(session);
    if (arrival.hasCapacityFor === undefined) this.#unfinished.add(session, arrival, this.#nowMs);
    this.#listing.began(session, this.#nowMs);
    if (arrival.port === 'readOnly') this.#replicas.countSession();
    if (arrival.port === 'forwardReadWrite') this.#lost.add(session, arrival.socket);
    session.attach();
    return session;
  }

  #refuse({ socket }: Arrival): void {
    this.gate.countRefused();
    refuseClient(socket);
  }

  #newReserve(port: PortName): AdministratorReserve {
    return new AdministratorReserve({
      administrator: this.administrator,
      workers: this.#settings.workers,
      waitMs: this.limits.loginTimeoutMs,
      hasCapacity: () => this.gate.sessions(port) <= this.limits.sessionsMax,
      start: (arrival, onClosed) => {
        this.gate.admitSession(port, Number.POSITIVE_INFINITY);
        return this.#start(arrival, onClosed);
      },
      refuse: (arrival) => this.#refuse(arrival),
      onLoginRefused: () => this.gate.countRefused(),
    });
  }

  receive(message: Exclude<ToWorker, { readonly kind: 'certificates' | 'close' }>): void {
    switch (message.kind) {
      case 'confirmed':
        this.#rounds.releaseConfirmed();
        break;
      case 'view':
        this.#follow(message.view);
        break;
      case 'gate-changed':
        if (this.gate.epoch('gate') === 0) this.#rounds.clear();
        this.#forEach((session) => session.reconsider());
        break;
      case 'poll-idle':
      case 'hold':
      case 'report-blocking':
      case 'hold-ended':
        this.#hold.receive(message);
        if (message.kind === 'hold') this.settled();
        break;
      case 'list-sessions':
        this.#post({ kind: 'sessions', list: this.#listing.list(this.#sessions, this.#nowMs) });
        break;
      case 'barrier':
        this.#post(message);
        break;
      case 'answer':
        this.main.take(message);
        break;
      case 'admission':
        this.admission.receive(message.event);
        break;
      case 'account-hosts':
        this.#dialer.sourceHosts.accountHosts = message.hosts;
        break;
      case 'passwords':
        this.#passwords = message.passwords;
        break;
      case 'suspects':
        this.suspects.replace(message.suspects);
        break;
      case 'sample-reads':
        this.reads.perSecond = message.perSecond;
        break;
      case 'statements':
        this.audit?.followStatements(message.batch);
        break;
      case 'drain':
        this.#drainStage = message.stage;
        break;
      case 'move-read-only':
        this.#survey = null;
        this.readers.move(this.#sessions);
        break;
      case 'end-read-only':
        this.readers.end();
        break;
      case 'end-readers':
        this.#endReaders(message.connectionIds);
        break;
      case 'kill-notice':
        this.#forEach((session) => session.expectKill(message.connectionId, message.notice));
        break;
      default:
        assertNever(message);
    }
  }

  /** Called every `sweepMs`, and before the first session after an idle period. */
  sweep(): void {
    this.#nowMs = this.#monotonicMs();
    this.#forEach((session) => session.sweep());
    for (const reserve of this.#reserves.values()) reserve.sweep(this.#nowMs);
    this.reads.sweep(this.#nowMs, { isLast: this.isIdle });
    this.#lost.sweep(sweepMs);
    this.readers.sweep();
    this.audit?.sweep();
  }

  close(): void {
    this.#isClosing = true;
    for (const reserve of this.#reserves.values()) reserve.sweep(Number.POSITIVE_INFINITY);
    this.#forEach((session) => session.end('closing'));
    this.abandoned.close();
    this.#probeWith(undefined);
  }

  // The methods of `SessionHost`.

  bind(port: PortName): Binding | null {
    const candidates = port === 'readOnly' ? (this.#view.replicas ?? []) : [];
    const replica = this.#replicas.choose(candidates, this.#nowMs);
    return bind(port, this.#view, this.gate, replica?.target);
  }

  replicaGreeted({ nodeId }: Binding): void {
    this.#replicas.greeted(nodeId);
  }

  replicaFailed({ nodeId }: Binding): boolean {
    return this.#replicas.failed(nodeId, this.#view.replicas ?? [], this.#nowMs);
  }

  connect(binding: Binding, client: SessionClient): SessionSocket {
    return this.#dialer.forSession(binding, client);
  }

  refusalOf(port: PortName): ClientErrorCode | null {
    return refusalOf(port, this.#view);
  }

  get noLeaderReason(): string | null {
    return this.#view.reason ?? null;
  }

  isStillWanted(binding: Binding, port: PortName, isNew?: boolean): boolean {
    return isStillWanted(binding, port, this.#view, isNew);
  }

  passwordOf(user: string): string | null {
    return this.#passwords.get(user) ?? null;
  }

  get isHandingOver(): boolean {
    return this.#hold.isHandingOver;
  }

  get idleWatch(): IdleWatch {
    return this.#hold.idleWatch;
  }

  survey(): Promise<Survey | null> {
    const ask = (): Promise<Survey | null> => this.main.ask('survey', null);
    this.#survey ??= this.readers.detached?.then(ask) ?? ask();
    return this.#survey;
  }

  suspectEnded(digest: string): void {
    this.#post({ kind: 'suspect-ended', digest });
  }

  statementCut(digest: string, connectionId: number | null): void {
    this.#post({ kind: 'statement-cut', digest, connectionId });
  }

  drainStageOf(port: PortName): DrainStage {
    return port === 'forwardReadWrite' ? 'none' : this.#drainStage;
  }

  requestRound(): bigint {
    if (this.#probes === null) return this.#requestOfRaft();
    const round = this.gate.nextRound;
    this.#probes.request(this.isCrowded);
    return round;
  }

  #follow(view: ProxyView): void {
    this.#view = view;
    this.#probeWith(view.probeQuorum);
    this.#forEach((session) => session.reconsider());
  }

  #probeWith(quorum: ProbeQuorum | undefined): void {
    if (isDeepStrictEqual(quorum, this.#probes?.quorum)) return;
    this.#probes?.close();
    this.#probes = null;
    if (quorum === undefined) return;
    this.#probes = new TermProbes(quorum, {
      gate: this.gate,
      world: this.world,
      connect: (voter) => this.#dialer.forProbes(voter),
      onConfirmed: () => this.#rounds.releaseConfirmed(),
      fallBack: () => this.#requestOfRaft(),
    });
  }

  #requestOfRaft(): bigint {
    const { round, mustWake } = this.gate.requestRound();
    if (mustWake) this.#post({ kind: 'round-wanted' });
    return round;
  }

  awaitRound(session: RoundWaiter, round: bigint): void {
    this.#rounds.add(session, round);
  }

  answered(connectionId: number): boolean {
    return this.#timings.answered(connectionId, this.#readNowMs);
  }

  settled(): void {
    this.readers.settled();
    this.#hold.settled();
  }

  #closed(session: Session): void {
    this.#unfinished.delete(session);
    this.#lost.delete(session);
    if (this.#sessions.delete(session)) this.gate.leaveSession(session.port);
  }

  log(event: LogEvent<'warn'>, fields: LogFields): void {
    this.#post({ kind: 'log', event, fields });
  }

  #monotonicMs(): number {
    return Number(this.world.monotonicNs()) / 1e6;
  }

  /** Iterates over a copy, because sessions may end meanwhile. */
  #forEach(callback: (session: Session) => void): void {
    for (const session of [...this.#sessions]) callback(session);
  }

  #endReaders(connectionIds: readonly number[]): void {
    this.#forEach((session) => {
      const { connectionId = 0, port } = session.listed ?? {};
      if (port === 'read-only' && connectionIds.includes(connectionId)) session.end('in-the-way');
    });
  }
}
