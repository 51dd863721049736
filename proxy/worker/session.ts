import { assertNever } from '../../base/assert.ts';
import { ResponseHeader, wireHeaderBytes } from '../../mysql-bridge/formats/protocol/constants.ts';
import type { ClientErrorCode, KillNotice } from '../core/client-error.ts';
import { type DrainVerdict, drainVerdict } from '../core/drain-rule.ts';
import type { ClientTls } from '../core/login/client-tls.ts';
import { SessionMachine } from '../core/session-machine.ts';
import type { EndCause, GateView, SessionEffect, SessionInput } from '../core/session-types.ts';
import type { PortName } from '../options.ts';
import type { ListedSession } from '../proxy-api.ts';
import { Backend } from './backend.ts';
import { accessOf, type Binding, forwardedTlsOf, isForwarding } from './binding.ts';
import { Confirmation } from './confirmation.ts';
import { corkFor, FlowControl } from './flow-control.ts';
import { Frontend } from './frontend.ts';
import { gateView, strictView } from './gate-views.ts';
import { LeaderChange, type LeaderChangeSession } from './leader-change.ts';
import { SessionAdmission } from './session-admission.ts';
import type { Arrival, SessionClient } from './session-client.ts';
import { machineSettings, type SessionHost } from './session-host.ts';
import { greetingMs } from './session-move.ts';
import { SessionTimes } from './session-times.ts';

/** The pause between two attempts to reach a server for a session that waits. */
const retryMs = 100;

type State = 'opening' | 'open' | 'parted' | 'closing' | 'closed';

/**
 * A client's `Frontend`, its machine, and the `Backend` that serves it for the time being. Bytes
 * pass as the sockets deliver them; each side is read only as fast as the other takes it.
 */
export class Session {
  readonly port: PortName;
  readonly leaderChange: LeaderChange;
  readonly #id: number;
  readonly #host: SessionHost;
  readonly #onClosed: () => void;
  readonly #client: Frontend;
  #state: State = 'opening';
  readonly #machine: SessionMachine;
  #server: Backend | null = null;
  readonly #confirmation: Confirmation;
  readonly #admission: SessionAdmission;
  readonly #flow = new FlowControl();
  readonly #times: SessionTimes;
  #retryAtMs = 0;

  constructor(id: number, arrival: Arrival, host: SessionHost, onClosed: () => void) {
    this.#id = id;
    this.port = arrival.port;
    this.#host = host;
    this.#onClosed = onClosed;
    this.#confirmation = new Confirmation(this, host);
    this.#admission = new SessionAdmission(
      {
        server: () => this.#server,
        login: () => this.#machine.login,
        retry: () => this.holdEnded(),
      },
      host,
    );
    this.#machine = this.#newMachine(arrival);
    this.#times = new SessionTimes(host);
    this.#client = new Frontend(arrival, {
      onBytes: (bytes) => this.#onClientBytes(bytes),
      onDrain: () => this.#balance(),
      onEnd: () => this.#onClientEnd(),
      onLost: () => this.#drop(),
    });
    this.leaderChange = this.#newLeaderChange();
  }

  get binding(): Binding | null {
    return this.#server?.binding ?? null;
  }

  /** The session runs a statement on the local primary, or has a transaction open there. */
  get isBusyOnPrimary(): boolean {
    return this.#isOnPrimary() && this.#state === 'open' && this.#machine.isBusy;
  }

  get isGreeted(): boolean {
    return this.#state !== 'opening';
  }

  get isLoggedIn(): boolean {
    return this.#machine.isLoggedIn;
  }

  get isLoggingInOnPrimary(): boolean {
    return this.#isOnPrimary() && !this.#machine.isLoggedIn;
  }

  /** The entry for the list of sessions; null unless it is logged in at the local server. */
  get listed(): Omit<ListedSession, 'ageMs'> | null {
    const { connectionId, user } = this.#machine.login;
    const isLocal = this.#state === 'open' && this.#server?.isLocal === true;
    if (!isLocal || !this.#machine.isLoggedIn || connectionId === null) return null;
    const who = { connectionId, user, client: this.#client.peer, isSecure: this.#tls !== null };
    const fate = this.#isOnPrimary() ? this.leaderChange.forecast : {};
    return { ...who, ...fate, busyMs: this.#times.busyMs, port: accessOf(this.port) };
  }

  describe(): { id: number; user: string; peer: string; inTransactionMs: number } {
    return {
      id: this.#id,
      user: this.#machine.login.user,
      peer: this.#client.peer,
      inTransactionMs: this.#times.busyMs ?? 0,
    };
  }

  /** Looks for a server if it has none; called whenever one may have become available. */
  attach(): void {
    if (this.#state !== 'opening' || this.#server !== null) return;
    const binding = this.#host.bind(this.port);
    if (binding === null) {
      const refusal = this.#host.refusalOf(this.port);
      if (refusal !== null) this.#refuse(refusal);
      return;
    }
    this.#retryAtMs = this.#host.nowMs + greetingMs;
    this.#use(new Backend({ binding, client: this.#asClient }, this.#host));
  }

  /** The view, or a permission, has changed. */
  reconsider(): void {
    const { binding } = this;
    this.leaderChange.reconsider();
    if (binding === null) {
      this.attach();
      return;
    }
    const isNew = this.#state === 'opening';
    if (this.#hasPermission() && this.#host.isStillWanted(binding, this.port, isNew)) return;
    if (binding.permission !== null || !this.leaderChange.awaitsFormerLeader()) this.end('moved');
  }

  /**
   * Ends the session with the error that describes its outcome. Before the greeting, and after a
   * switchover, the session looks for another server instead.
   */
  end(cause: EndCause): void {
    if (cause === 'moved' && this.leaderChange.leavesLocalServer()) return;
    if (this.#state === 'open') {
      this.#step({ kind: 'end', cause }, strictView);
    } else if (this.#state === 'parted' && cause === 'closing') {
      this.#close();
    } else if (this.#state === 'opening' && cause === 'closing') {
      this.#refuse('PROXY_SHUTTING_DOWN');
    } else if (this.#state === 'opening') {
      this.#detach();
      this.attach();
    }
  }

  expectKill(connectionId: number, notice: KillNotice): void {
    if (this.#server?.isLocal && this.#machine.login.connectionId === connectionId)
      this.#step({ kind: 'kill-notice', notice }, strictView);
  }

  /** Frees the slot of a session that has not logged in, without waiting for its client. */
  displace(): void {
    if (this.#state === 'opening') this.#refuse('PROXY_TOO_MANY_SESSIONS');
    else this.end('login-timeout');
    this.#drop();
  }

  /** A round or a commit that a held response waited for is confirmed. It may need both. */
  confirmed(): void {
    if (this.#state === 'open' && this.#checkPermission() && this.#view().mayLeave)
      this.#step({ kind: 'confirmed' }, this.#view());
  }

  holdEnded(): void {
    this.leaderChange.reconsider();
    if (this.#state === 'opening') this.attach();
    else this.#resume({ kind: 'hold-ended' });
  }

  /** Called several times a second. */
  sweep(): void {
    const now = this.#host.nowMs;
    if (this.#state === 'opening' && now >= this.#retryAtMs && !this.#triesNextReplica())
      this.attach();
    this.leaderChange.sweep(now);
    this.#admission.sweep(now);
    this.#confirmation.sweep();
    this.#endIfDrained(null);
    if (!this.#times.isOverdue) return;
    if (this.#state === 'opening')
      this.#refuse(accessOf(this.port) === 'read-write' ? 'PROXY_NO_LEADER' : 'PROXY_NO_REPLICA');
    else if (this.#state === 'open')
      this.end(this.#machine.isLoggedIn ? 'idle-timeout' : 'login-timeout');
    else if (this.#state === 'parted') this.#close();
    else if (this.#state === 'closing') this.#client.socket.destroy();
  }

  /** A forwarding node reports its client's TLS in the handshake response. */
  get #tls(): ClientTls | null {
    return isForwarding(this.port)
      ? this.#machine.login.claimedTls
      : (this.#client.socket.tls ?? null);
  }

  get #asClient(): SessionClient {
    return { origin: this.#client.origin, tls: () => this.#tls };
  }

  #isOnPrimary(): boolean {
    return this.#server?.isLocalPrimary === true;
  }

  #newMachine(arrival: Arrival): SessionMachine {
    return new SessionMachine({
      ...machineSettings(arrival, this.#host, () => this.#server),
      inquirer: () => this.leaderChange.inquirer,
      admission: this.#admission,
      commits: () => (this.#isOnPrimary() ? this.#confirmation.commits : null),
      audit: this.#host.audit?.listenerFor(this.#id, arrival, {
        machine: () => this.#machine,
        server: () => this.#server,
      }),
      forwardedTls: () => forwardedTlsOf(this.binding, this.#tls),
    });
  }

  #newLeaderChange(): LeaderChange {
    const session: LeaderChangeSession = {
      port: this.port,
      machine: this.#machine,
      frontend: this.#client,
      client: this.#asClient,
      server: () => (this.#state === 'open' ? this.#server : null),
      detach: (options) => this.#detach(options),
      adopt: (server, input) => this.#adopt(server, input),
      step: (input) => {
        if (this.#state === 'open') this.#step(input, strictView);
      },
      close: () => this.#close(),
    };
    return new LeaderChange(session, this.#host);
  }

  #use(server: Backend): void {
    this.#server = server;
    server.events = {
      onBytes: (bytes) => this.#onServerBytes(bytes),
      onDrain: () => this.#balance(),
      onNotice: (notice) => this.leaderChange.receive(notice),
      onFacts: (facts) => this.#step(facts, strictView),
      onLost: () => this.#onServerLost(),
    };
  }

  #adopt(server: Backend, input: SessionInput): void {
    this.#use(server);
    if (input.kind === 'arrived') this.#admission.arrived(input.staleMs ?? null);
    this.leaderChange.loggedIn();
    this.#endTurn();
    this.#step(input, strictView);
    this.reconsider();
    this.holdEnded();
    this.#balance();
  }

  #onClientBytes(bytes: Uint8Array): void {
    // A MySQL client sends nothing before the greeting, so this is another protocol (HAZARDS N12).
    if (this.#state === 'opening') this.#client.socket.destroy();
    if (this.#endIfDrained(bytes) === 'refuse') return;
    this.#times.clientSpoke();
    if (this.#state === 'parted' && this.#client.answerWithoutServer(bytes)) this.#close();
    if (this.#state !== 'open') return;
    const goesOn = this.#hasPermission() || this.leaderChange.leavesLocalServer();
    if (goesOn) this.#step({ kind: 'client-bytes', bytes }, this.#view());
    // A command in these bytes is answered with "not executed".
    else this.#step({ kind: 'end', cause: 'moved', unread: bytes }, strictView);
  }

  /** A closing session still flushes its last bytes. Otherwise the client counts as gone. */
  #onClientEnd(): void {
    if (this.#state !== 'closing') this.#drop();
  }

  #onServerBytes(bytes: Uint8Array): void {
    if (!this.#checkPermission()) return;
    if (this.#state === 'opening') {
      const isRefusal = bytes[wireHeaderBytes] === ResponseHeader.err;
      if (isRefusal && this.#triesNextReplica()) return;
      if (!isRefusal && this.port === 'readOnly' && this.binding !== null)
        this.#host.replicaGreeted(this.binding);
      this.#state = 'open';
      this.#times.greeted();
    }
    if (!this.#admission.cutsAnswer()) this.#step({ kind: 'server-bytes', bytes }, this.#view());
    // If the link were only closed, the other node would find the commit in its log and answer OK.
    else if (isForwarding(this.port)) this.end('drill');
    else this.#drop();
  }

  #onServerLost(): void {
    if (this.#state === 'opening') {
      if (this.#triesNextReplica()) return;
      this.#detach();
      this.#retryAtMs = this.#host.nowMs + retryMs;
    } else {
      this.leaderChange.serverLost();
      this.#step({ kind: 'server-lost' }, strictView);
    }
  }

  /** The server has not let this session in. Returns whether another replica is tried. */
  #triesNextReplica(): boolean {
    const { binding } = this;
    if (this.port !== 'readOnly' || binding === null) return false;
    if (!this.#host.replicaFailed(binding)) return false;
    this.end('moved');
    return true;
  }

  /** Ends the session between two commands if the drain asks for it. `next` has just arrived. */
  #endIfDrained(next: Uint8Array | null): DrainVerdict {
    const stage = this.#host.drainStageOf(this.port);
    if (stage === 'none' || this.#state !== 'open' || this.#machine.phase !== 'idle') return 'stay';
    const { inTransaction } = this.#machine;
    const verdict = drainVerdict(stage, { inTransaction, idleMs: this.#times.idleMs, next });
    if (verdict === 'end') this.end('closing');
    if (verdict === 'refuse' && next !== null)
      this.#step({ kind: 'end', cause: 'closing', unread: next }, strictView);
    return verdict;
  }

  #hasPermission(): boolean {
    return (this.#server?.hasPermission ?? true) || this.leaderChange.isFinishing;
  }

  /**
   * Without the permission, ends the session and returns false: no more bytes may pass either way.
   */
  #checkPermission(): boolean {
    if (this.#hasPermission()) return true;
    this.end('moved');
    return false;
  }

  #view(): GateView {
    const mayLeave = !this.#isOnPrimary() || this.#machine.isReleased || this.#confirmation.isGiven;
    return gateView(this.leaderChange.hold, mayLeave);
  }

  #resume(input: SessionInput): void {
    if (this.#state === 'open' && this.#server !== null && this.#checkPermission())
      this.#step(input, this.#view());
  }

  #step(input: SessionInput, view: GateView): void {
    const effects = this.#machine.step(input, view);
    const uncork = corkFor(effects, this.#client.socket, this.#server?.socket);
    for (const effect of effects) this.#carryOut(effect);
    uncork?.();
    this.leaderChange.stepped();
  }

  #carryOut(effect: SessionEffect): void {
    switch (effect.kind) {
      case 'to-server':
        if (this.#server?.socket.write(effect.bytes) === false) this.#client.socket.pause();
        break;
      case 'to-client':
        if (!this.#client.send(effect.bytes, this.#server)) this.#server?.socket.pause();
        break;
      case 'turn-started':
        if (effect.isLogin) {
          this.#admission.loginStarted();
          this.#client.socket.logInStarted?.(this.#machine.login.user);
          this.#server?.socket.logInStarted?.(this.#machine.login.user);
        }
        this.#startTurn(effect);
        break;
      case 'turn-ended':
        this.#endTurn();
        break;
      case 'logged-in':
        this.leaderChange.loggedIn();
        break;
      case 'facts':
        this.#client.notify(effect);
        break;
      case 'suspect-ended':
        this.#host.suspectEnded(effect.digest);
        break;
      case 'statement-cut':
        // Another node detects the loss of its own server itself.
        if (this.#server?.isLocal !== false)
          this.#host.statementCut(effect.digest, this.#machine.login.connectionId);
        break;
      case 'inquire':
        this.leaderChange.inquire();
        break;
      case 'review':
        void this.#host.main
          .ask('reviewDefinitions', effect.question)
          .then((refusal) => this.#resume({ ...effect, kind: 'reviewed', refusal }));
        break;
      case 'held':
        this.#confirmation.await();
        break;
      case 'read-client':
      case 'read-server':
        this.#flow.take(effect);
        this.#balance();
        break;
      case 'error':
        this.#client.sendError(effect, this.#machine.login.user);
        break;
      case 'part':
        this.#part(effect.isBlind);
        break;
      case 'close':
        this.#close();
        break;
      case 'abort':
        this.#host.log('session-aborted', { reason: effect.reason, peer: this.#client.peer });
        this.#client.socket.destroy();
        this.#drop();
        break;
      default:
        assertNever(effect);
    }
  }

  #startTurn({ head, isStep }: { readonly head: number; readonly isStep: boolean }): void {
    this.leaderChange.commandBegun();
    this.#host.idleWatch.commandBegun(this);
    this.#server?.beginCommand(this.#machine.login.connectionId);
    if (this.#isOnPrimary()) this.#confirmation.begin(head, { isStep });
    if (this.#machine.isLoggedIn) this.#times.commandBegun();
  }

  #endTurn(): void {
    const { connectionId } = this.#machine.login;
    this.#server?.endCommand(connectionId);
    this.#confirmation.end();
    if (this.#isOnPrimary() && connectionId !== null) this.#confirmation.learn(connectionId);
    this.#times.turnEnded(this.#machine);
    this.#host.settled();
  }

  #balance(): void {
    if (this.#state === 'parted') return;
    this.#flow.balance(this.#client.socket, this.#server?.socket, this.#state === 'open');
  }

  #part(isBlind: boolean): void {
    this.#detach();
    this.#state = 'parted';
    this.#times.parted();
    this.#host.settled();
    if (!isBlind) this.#host.world.whenRead(() => this.end('closing'));
  }

  /** Sends an ERR instead of the greeting, and closes the session. */
  #refuse(code: ClientErrorCode): void {
    this.#detach();
    this.#host.gate.countRefused();
    this.#client.refuse(code, this.#host.noLeaderReason);
    this.#close();
  }

  #close(): void {
    this.#detach();
    this.#state = 'closing';
    this.#times.closing();
    this.#client.end();
    this.#host.settled();
  }

  /** Destroys the session at once, without flushing. */
  #drop(): void {
    if (this.#state === 'closed') return;
    const { audit, login } = this.#machine;
    if (isForwarding(this.port))
      this.#server?.forwarderGone(login.connectionId, this.#client.socket);
    audit?.clientGone(this.#client.socket.refusal ?? null);
    this.#detach();
    this.#state = 'closed';
    this.#client.socket.destroy();
    this.#onClosed();
    this.#host.settled();
  }

  #detach({ isKept = false } = {}): void {
    const server = this.#server;
    this.leaderChange.release();
    if (server === null) return;
    this.#server = null;
    this.#confirmation.end();
    this.#admission.release();
    const { login, phase } = this.#machine;
    if (!isKept) server.release({ connectionId: login.connectionId, phase });
  }
}
