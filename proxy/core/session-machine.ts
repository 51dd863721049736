import { assert, assertNever } from '../../base/assert.ts';
import { CommandCode, wireHeaderBytes } from '../../mysql-bridge/formats/protocol/constants.ts';
import { SessionAudit } from './audit/session-audit.ts';
import type { ProxyClientError } from './client-error.ts';
import { ClientHalf } from './client-half.ts';
import { headOf, noHead } from './commit-forecast.ts';
import { CommandGuard } from './guard/command-guard.ts';
import { HeldDefinitions } from './held-definitions.ts';
import { type LoginFacts, LoginMachine, type LoginStep } from './login/login-machine.ts';
import type { SessionFacts } from './login/session-facts.ts';
import { sessionRecordOf } from './move/session-record.ts';
import { OwnCommands } from './own-commands.ts';
import { inSequence } from './own-statements.ts';
import { learnFacts, reportListenerFor } from './report-listener.ts';
import { ServerHalf } from './server-half.ts';
import { SessionCommands } from './session-commands.ts';
import { SessionEnd } from './session-end.ts';
import type {
  AdmissionVerdict,
  GateView,
  SessionArrival,
  SessionEffect,
  SessionInput,
  SessionMachineOptions,
  SessionPhase,
  SessionRecord,
} from './session-types.ts';
import type { StatementKind } from './statement-kind.ts';
import { isAtMovablePoint, isInDoubt, isTurnOver, mayTake, type Turn } from './turn.ts';
import { type CommandRule, checkRule, queryRule } from './wire/command-table.ts';
import type { ResponseStream } from './wire/response-stream.ts';
import type { Run } from './wire/wire-cutter.ts';

/**
 * The state machine of one session: decides which bytes pass, which are held, and which error the
 * client gets when the session must end. It has no socket and no clock. The server gets one command
 * at a time, and pipelined commands wait here. A "turn" is one command with its response. No
 * command is ever sent twice (HAZARDS C9, H33).
 */
export class SessionMachine {
  readonly login: LoginMachine;
  /** Null unless this node records the session in its audit log. */
  readonly audit: SessionAudit | null;
  readonly #options: SessionMachineOptions;
  readonly #client: ClientHalf;
  #server: ServerHalf;
  readonly #guard: CommandGuard;
  readonly #commands = new SessionCommands(
    () => this.#options.confirming?.(this.login.user) ?? 'each',
    () => this.#options.sampleRead?.() ?? null,
  );
  readonly #own: OwnCommands;
  readonly #definitions: HeldDefinitions;
  readonly #end: SessionEnd;
  #effects: SessionEffect[] = [];
  #phase: SessionPhase = 'greeting';
  #rule: CommandRule | null = null;
  #refusal: ProxyClientError = { code: 'PROXY_COMMAND_UNKNOWN' };
  #isLoggedIn = false;
  /** Part of the current command has not been sent to the server yet. */
  #isSending = false;

  constructor(options: SessionMachineOptions) {
    this.#options = options;
    this.login = new LoginMachine(options);
    this.#guard = new CommandGuard(options, () => this.login.user);
    this.audit = options.audit
      ? new SessionAudit(options.audit, {
          login: this.login,
          prepared: this.#commands.prepared,
          dialect: () => this.#guard.reading,
          response: () => this.#response(),
          isScripted: () => this.#own.isRunning,
        })
      : null;
    this.#client = new ClientHalf(options.queuedBytesMax, (effect) => this.#effects.push(effect));
    this.#server = this.#newServer({ capabilities: 0, isTracked: false });
    const parts = {
      options,
      login: this.login,
      client: this.#client,
      guard: this.#guard,
      commands: this.#commands,
      audit: this.audit,
      server: () => this.#server,
      turn: () => this.#turn(),
      shape: () => this.#rule?.shape ?? 'login',
      emit: (effect: SessionEffect) => this.#effects.push(effect),
      answer: (bytes: Uint8Array, gate: GateView) => this.#serverBytes(bytes, gate),
      enter: (phase: SessionPhase) => {
        this.#phase = phase;
      },
    };
    this.#end = new SessionEnd(parts);
    this.#definitions = new HeldDefinitions(parts, this.#end);
    this.#own = new OwnCommands(parts, this.#end, this.#definitions);
  }

  get phase(): SessionPhase {
    return this.#phase;
  }

  get isLoggedIn(): boolean {
    return this.#isLoggedIn;
  }

  /**
   * The current response may already be sent, so the caller need not compute `GateView.mayLeave`.
   */
  get isReleased(): boolean {
    return this.#response().isReleased;
  }

  get inTransaction(): boolean {
    return this.#response().inTransaction;
  }

  /** Work of this session would be lost or left unknown if the server went away now. */
  get isBusy(): boolean {
    return this.#isLoggedIn && (this.#phase === 'turn' || this.inTransaction);
  }

  /** No byte of a command waits to be taken. */
  get isClientSilent(): boolean {
    return this.#client.isSilent;
  }

  /** The client's driver would notice a close now, without raising an error in the application. */
  get mayPart(): boolean {
    const isIdle = this.#phase === 'idle' && this.#client.isSilent;
    return this.login.closeDetection === 'watchful' && isIdle && !this.inTransaction;
  }

  /**
   * Why the session could not move to another server once it is outside a transaction; null if the
   * machine knows of nothing. The server may know more.
   */
  get moveObstacle(): string | null {
    if (!this.login.facts.isTracked) return 'MySQL does not track its state';
    return this.#commands.obstacle;
  }

  get isAtMovablePoint(): boolean {
    return isAtMovablePoint(this.#turn());
  }

  get record(): SessionRecord {
    return sessionRecordOf(this.login, this.#guard, this.#commands);
  }

  step(input: SessionInput, gate: GateView): readonly SessionEffect[] {
    if (this.#phase === 'ended') return [];
    this.#effects = [];
    switch (input.kind) {
      case 'server-bytes':
        this.#serverBytes(input.bytes, gate);
        break;
      case 'client-bytes':
        this.#client.stream.push(input.bytes);
        this.#takeClientBytes(gate);
        break;
      case 'confirmed':
        this.#releaseHeld(gate);
        break;
      case 'hold-ended':
        this.#takeClientBytes(gate);
        break;
      case 'server-lost':
        this.#end.serverLost();
        break;
      case 'facts':
        this.#learn(input.facts);
        break;
      case 'kill-notice':
        this.#end.expectKill(input.notice);
        break;
      case 'left':
        this.#leave();
        break;
      case 'arrived':
        this.#arrive(input, gate);
        break;
      case 'reviewed':
        if (this.#phase === 'turn') this.#definitions.reviewed(input, gate);
        break;
      case 'verdict':
        this.#end.conclude(input.verdict);
        break;
      case 'end':
        if (input.unread !== undefined) this.#client.stream.push(input.unread);
        this.#end.report(input.cause);
        break;
      default:
        assertNever(input);
    }
    return this.#effects;
  }

  #response(): ResponseStream {
    return this.#server.response;
  }

  #newServer(login: Pick<LoginFacts, 'capabilities' | 'isTracked'>): ServerHalf {
    return new ServerHalf(login, {
      heldBytesMax: this.#options.heldBytesMax,
      emit: (effect) => this.#effects.push(effect),
      ...reportListenerFor(this.#options, this.#guard, this.#commands, this.audit),
    });
  }

  #serverBytes(received: Uint8Array, gate: GateView): void {
    if (this.#phase === 'greeting') {
      this.#greet(received);
      return;
    }
    const mayEndSilently = !this.inTransaction;
    const bytes = this.#response().follow(received, this.#own.isRunning);
    const isAsked = this.#phase === 'turn';
    if (bytes === null)
      this.#end.abort(isAsked ? 'the response breaks the protocol' : 'the server speaks unasked');
    else if (bytes.length === 0) return;
    else if (mayEndSilently && this.#end.endsSilently(bytes)) return;
    else if (!isAsked) this.#pass(bytes);
    else if (this.#response().hasAbortError) this.#end.report('server-lost');
    else this.#answered(bytes, gate);
  }

  /** A part of a response has come: to the client's command, or to a statement of a script. */
  #answered(bytes: Uint8Array, gate: GateView): void {
    const { hasFailed, isAnswered } = this.#response();
    if (this.#own.isRunning) {
      this.#own.take(bytes, gate);
      return;
    }
    const steps = isAnswered && !hasFailed ? this.login.scriptAfter(bytes, this.#learn) : null;
    if (steps === null) this.#respond(bytes, gate);
    else this.#own.run(steps, null, gate);
  }

  readonly #learn = (facts: SessionFacts): void => {
    learnFacts(facts, this.login, this.#guard, this.audit);
    if (this.#options.isForwarded === true) this.#effects.push({ kind: 'facts', facts });
  };

  /** Passes the greeting on, with only the capabilities that both server and proxy support. */
  #greet(bytes: Uint8Array): void {
    const greeting = this.login.greet(bytes);
    if (greeting === null) return;
    if (greeting.kind === 'malformed') {
      this.#end.abort(greeting.reason);
      return;
    }
    this.#client.send(greeting.packet, greeting.sequence);
    if (greeting.kind === 'refused') this.#end.close();
    else this.#phase = 'answer';
  }

  /** Sends or holds a part of the response to the client's command. */
  #respond(followed: Uint8Array, gate: GateView): void {
    const response = this.#response();
    this.#guard.answer(followed);
    this.#commands.reads.answer(followed);
    const bytes = response.numbered(followed, this.#client.nextSequence);
    const needsRound =
      !response.isReleased && !gate.mayLeave && !this.#commands.steps.mayLeave(response);
    if (needsRound || isInDoubt(this.#options)) {
      this.#server.hold(bytes);
      return;
    }
    this.#server.release(this.#pass);
    this.#pass(bytes);
    this.#afterPassing(gate);
  }

  #releaseHeld(gate: GateView): void {
    if (this.#response().heldBytes === 0 || isInDoubt(this.#options)) return;
    this.#server.release(this.#pass);
    this.#afterPassing(gate);
  }

  readonly #pass = (bytes: Uint8Array): void => this.#client.send(bytes, this.#response().sequence);

  #afterPassing(gate: GateView): void {
    const response = this.#response();
    if (response.isAnswered && !this.#isSending) this.#endTurn(gate);
    else if (response.wantsFile || response.isLogin) this.#takeClientBytes(gate);
  }

  #endTurn(gate: GateView): void {
    this.#phase = 'idle';
    this.#effects.push({ kind: 'turn-ended' }, ...this.#guard.answered(this.#response()));
    this.audit?.answered();
    this.#server.cursors.answered(this.#response());
    this.#commands.answered(this.#response(), this.#client.stream.copyCommand);
    this.#client.stream.forgetCommand();
    this.#options.admission?.answered(this.#response(), this.#commands.latest.kind);
    const isLoginEnd = this.#rule === null || this.#rule.shape === 'login';
    // The server closes the connection after a failed login, so the proxy does too.
    const hasEnded = this.#server.isGone || this.#response().hasSessionEndError;
    if (hasEnded || (isLoginEnd && this.#response().hasFailed)) {
      this.#end.close();
      return;
    }
    if (!this.#isLoggedIn) {
      this.#isLoggedIn = true;
      this.#effects.push({ kind: 'logged-in' });
    }
    this.#takeClientBytes(gate);
  }

  #turn(): Turn {
    return {
      phase: this.#phase,
      client: this.#client.stream,
      response: this.#response(),
      isLoggedIn: this.#isLoggedIn,
      isSending: this.#isSending,
      isCheck: this.#rule === checkRule,
      mayWrite: this.#rule?.mayWrite === true,
    };
  }

  /** Processes the client's queued bytes until the session must wait. */
  #takeClientBytes(gate: GateView): void {
    while (mayTake(this.#turn(), gate)) {
      const run = this.#client.next(this.#phase === 'idle' ? this.#admit : null);
      if (run === null) break;
      this.#takeRun(run, gate);
      // A server may answer before it has read all, to say that the command is too large.
      if (isTurnOver(this.#turn())) {
        this.#endTurn(gate);
        return;
      }
    }
    if (this.#phase !== 'ended') this.#client.balance();
  }

  readonly #admit = (run: Run): AdmissionVerdict => {
    const text = this.#guard.textOf(run);
    const kind = (): StatementKind => this.#commands.prepared.kindOf(run, text);
    return this.#options.admission?.admit(run, text, kind, this.#guard.reading) ?? 'pass';
  };

  #takeRun(run: Run, gate: GateView): void {
    this.#client.lastSequence = run.sequence;
    switch (this.#phase) {
      case 'answer':
        this.#logIn(this.login.answer(run));
        return;
      case 'idle':
        this.#beginCommand(run, gate);
        return;
      case 'turn':
        this.#takeInTurn(run, gate);
        return;
      case 'silent':
        this.#server.cursors.take(run);
        this.#server.send(run.bytes);
        if (run.isLast) this.#phase = 'idle';
        return;
      case 'quit':
        this.#server.send(run.bytes);
        return;
      case 'refused':
        if (run.isLast) this.#endRefused(run);
        return;
      case 'gather':
        this.#logIn(this.login.changeUser(run));
        return;
      default:
        assert(false, `no client bytes are taken in phase ${this.#phase}`);
    }
  }

  /** The client has answered the greeting, or changes its user. */
  #logIn(step: LoginStep): void {
    if (step === null) return;
    this.audit?.logIn();
    if (step.kind === 'refuse') {
      this.#end.fail({ code: step.code });
      return;
    }
    if (this.#phase === 'answer') this.#server = this.#newServer(step.facts);
    this.#guard.logIn(step.facts);
    this.#server.cursors.clear();
    this.#commands.logIn(step.facts);
    this.#beginTurn(this.#rule);
    this.#server.send(step.packet);
  }

  #beginTurn(rule: CommandRule | null, { head = noHead, isStep = false } = {}): void {
    this.#definitions.cancel();
    this.#phase = 'turn';
    this.#rule = rule;
    this.#isSending = false;
    this.#response().begin(rule?.shape ?? 'login');
    this.#effects.push({ kind: 'turn-started', head, isLogin: this.#response().isLogin, isStep });
  }

  #beginCommand(run: Run, gate: GateView): void {
    const { endCode, hasEscapes } = this.#response();
    const { prepared } = this.#commands;
    if (endCode !== null || prepared.isLostFor(run)) {
      this.#end.fail({ code: endCode ?? 'PROXY_NOT_EXECUTED' });
      return;
    }
    const refusal = this.#client.refusal ?? prepared.refusalOf(run);
    const verdict = refusal ?? this.#guard.begin(run, { hasEscapes });
    if ('code' in verdict) {
      this.audit?.refused(run, this.#guard.textOf(run), verdict.code);
      prepared.refused(run);
      this.#refusal = verdict;
      this.#phase = 'refused';
      this.#takeRun(run, gate);
    } else if (verdict.shape === 'none') {
      this.audit?.beginSilent(run);
      prepared.begin(run, null);
      this.#phase = run.code === CommandCode.quit ? 'quit' : 'silent';
      this.#takeRun(prepared.forServer(run), gate);
    } else if (run.code === CommandCode.changeUser) {
      this.#rule = verdict;
      this.#phase = 'gather';
      this.#takeRun(run, gate);
    } else this.#beginAnswered(run, verdict, gate);
  }

  /** Begins a command that the server answers. */
  #beginAnswered(run: Run, rule: CommandRule, gate: GateView): void {
    const text = this.#guard.textOf(run);
    const isStep = this.#commands.begin(run, text, this.#response());
    this.login.beginCommand(run.code);
    this.audit?.begin(run, text, this.#commands.latest.kind);
    if (this.#guard.needsScript) this.#commands.prepared.recordScripted();
    if (this.#commands.needsFormerServer(run)) {
      this.#end.fail({ code: 'PROXY_NOT_EXECUTED' });
      return;
    }
    const head = headOf(run.bytes.subarray(wireHeaderBytes), this.inTransaction);
    this.#beginTurn(rule, { head, isStep });
    const { missingPacket } = this.#commands.prepared;
    const send = (later: GateView): void => this.#sendCommand(run, text, later);
    if (missingPacket === null) this.#definitions.pass(run, gate, send);
    else this.#own.prepareFor(run, missingPacket, send);
  }

  #sendCommand(run: Run, text: Uint8Array | null, gate: GateView): void {
    const steps = inSequence(
      this.audit?.script ?? null,
      this.#guard.scriptFor(run, this.inTransaction) ??
        this.#commands.killScript(this.login.user, this.#options),
    );
    const command = this.#commands.forServer(run, text);
    if (steps === null) {
      this.#isSending = true;
      this.#takeRun(command, gate);
    } else this.#own.run(steps, command, gate);
  }

  #leave(): void {
    if (this.#phase !== 'turn') return;
    this.#own.cancel();
    this.audit?.cancel();
    this.#client.stream.rewindCommand();
    this.#guard.answered({ hasFailed: true, preparedId: 0 });
    this.#commands.reads.cancel();
    this.#response().begin('none');
    this.#isSending = false;
    this.#phase = 'idle';
  }

  #arrive(arrival: SessionArrival, gate: GateView): void {
    this.#server.cursors.clear();
    this.#response().offsetStatementIds(this.#commands.moved(arrival));
    this.#takeClientBytes(gate);
  }

  /** Answers a refused command, once the client has sent all of it. */
  #endRefused(run: Run): void {
    const replacement = this.#guard.replacement(run);
    this.#phase = 'idle';
    if (replacement === null) {
      this.#client.sendError(this.#refusal);
      const refused = { inTransaction: this.inTransaction, hasFailed: true, isSeries: false };
      this.#options.admission?.answered(refused, 'none');
    } else {
      this.#commands.latest = { kind: 'other', inTransaction: this.inTransaction };
      this.#beginTurn(queryRule);
      this.#server.send(replacement);
    }
  }

  #takeInTurn(run: Run, gate: GateView): void {
    this.audit?.goOn(run);
    const needsFormerServer = this.#isSending && this.#commands.needsFormerServer(run);
    const refusal: ProxyClientError | null = needsFormerServer
      ? { code: 'PROXY_NOT_EXECUTED' }
      : this.#guard.goOn(run);
    const isLoginPacket = this.#response().isLogin && !this.#isLoggedIn;
    if (refusal !== null || (isLoginPacket && run.length > this.#options.preAuthPacketBytesMax)) {
      this.#end.fail(refusal ?? { code: 'PROXY_PACKET_TOO_LARGE' });
      return;
    }
    if (this.#isSending && this.#server.cursors.take(run)) this.#response().expectOkAfterColumns();
    this.#definitions.pass(run, gate, () => this.#server.send(run.bytes));
    if (!run.isLast) return;
    this.#isSending = false;
    // An empty packet ends the file that the server asked for.
    if (this.#response().wantsFile && run.isFirst && run.length === 0) this.#response().fileSent();
  }
}
