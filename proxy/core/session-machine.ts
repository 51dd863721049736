import { assert, assertNever } from '../../base/assert.ts';
import { CommandCode, wireHeaderBytes } from '../../mysql-bridge/protocol/constants.ts';
import type { ToldError } from './client-error.ts';
import { ClientHalf } from './client-half.ts';
import { headOf, noHead } from './commit-forecast.ts';
import { endingCode } from './ending.ts';
import { isShutdown } from './farewell.ts';
import { CommandGuard } from './guard/command-guard.ts';
import { administratorScript } from './login/administrator-script.ts';
import { type LoginFacts, LoginMachine, type LoginStep } from './login/login-machine.ts';
import { type LogVerdict, type LostCommand, outcomeOf } from './outcome.ts';
import type { OwnAnswer, Script } from './own-statements.ts';
import { PreparedStatements } from './prepared-statements.ts';
import { ServerHalf } from './server-half.ts';
import type {
  AdmissionVerdict,
  EndCause,
  GateView,
  SessionEffect,
  SessionInput,
  SessionMachineOptions,
  SessionPhase,
} from './session-types.ts';
import { TransactionSteps } from './transaction-steps.ts';
import { commandAtStake, mayTake, type Turn } from './turn.ts';
import { type CommandRule, checkRule, queryRule } from './wire/command-table.ts';
import type { ResponseStream } from './wire/response-stream.ts';
import type { Run } from './wire/wire-cutter.ts';

/**
 * One session between a client and a server: what passes, what is held, and what is said when it
 * must end. It has no socket and no clock. One command at a time is with the server; what the
 * client sends ahead waits here. No command is ever sent twice (HAZARDS C9, H33).
 */
export class SessionMachine {
  readonly login: LoginMachine;
  readonly #options: SessionMachineOptions;
  readonly #client: ClientHalf;
  #server: ServerHalf;
  readonly #guard: CommandGuard;
  readonly #prepared = new PreparedStatements();
  readonly #steps = new TransactionSteps(
    () => this.#options.confirming?.(this.login.user) ?? 'each',
  );
  #effects: SessionEffect[] = [];
  #phase: SessionPhase = 'greeting';
  #rule: CommandRule | null = null;
  /** The latest command, as it was when it began. */
  #command: LostCommand = { kind: 'none', inTransaction: false };
  #refusal: ToldError = { code: 'PROXY_COMMAND_UNKNOWN' };
  /** The proxy's own statements that run for the client's command, which waits meanwhile. */
  #script: { readonly steps: Script; readonly command: Run | null } | null = null;
  /** The end of the current login is held back for `administratorScript`. */
  #isAdministratorLogin = false;
  #isLoggedIn = false;
  /** The command of this turn has not been passed to its end. */
  #isSending = false;

  constructor(options: SessionMachineOptions) {
    this.#options = options;
    this.login = new LoginMachine(options);
    this.#guard = new CommandGuard(options);
    this.#client = new ClientHalf(options.queuedBytesMax, (effect) => this.#effects.push(effect));
    this.#server = this.#newServer({ capabilities: 0, isTracked: false });
  }

  get phase(): SessionPhase {
    return this.#phase;
  }

  get isLoggedIn(): boolean {
    return this.#isLoggedIn;
  }

  /** A `GateView.mayLeave` need not be worked out when it is true. */
  get isReleased(): boolean {
    return this.#response.isReleased;
  }

  get inTransaction(): boolean {
    return this.#response.inTransaction;
  }

  /** Work of this session would be lost or left unknown if the server went away now. */
  get isBusy(): boolean {
    return this.#isLoggedIn && (this.#phase === 'turn' || this.inTransaction);
  }

  /** Its client would notice the end of the session now, and take it for no error. */
  get mayPart(): boolean {
    const isIdle = this.#phase === 'idle' && this.#client.isSilent;
    return this.login.closeDetection === 'watchful' && isIdle && !this.inTransaction;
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
        this.#serverLost();
        break;
      case 'verdict':
        this.#conclude(input.verdict);
        break;
      case 'end':
        if (input.unread !== undefined) this.#client.stream.push(input.unread);
        this.#sayEnd(input.cause);
        break;
      default:
        assertNever(input);
    }
    return this.#effects;
  }

  get #response(): ResponseStream {
    return this.#server.response;
  }

  #newServer(login: Pick<LoginFacts, 'capabilities' | 'isTracked'>): ServerHalf {
    return new ServerHalf(login, {
      heldBytesMax: this.#options.heldBytesMax,
      emit: (effect) => this.#effects.push(effect),
      onChange: (change) => {
        this.#guard.report(change);
        this.#steps.report(change);
      },
    });
  }

  #serverBytes(received: Uint8Array, gate: GateView): void {
    if (this.#phase === 'greeting') {
      this.#greet(received);
      return;
    }
    const mayEndSilently = this.#isQuiet && !this.inTransaction;
    const bytes = this.#response.follow(received);
    const isAsked = this.#phase === 'turn';
    if (bytes === null)
      this.#abort(isAsked ? 'the response breaks the protocol' : 'the server speaks unasked');
    else if (bytes.length === 0) return;
    else if (mayEndSilently && this.#endsSilently(bytes)) return;
    else if (!isAsked) this.#pass(bytes);
    else this.#answered(bytes, gate);
  }

  /** A part of a response has come: to the client's command, or to a statement of a script. */
  #answered(bytes: Uint8Array, gate: GateView): void {
    const { hasFailed, isAnswered } = this.#response;
    if (this.#script !== null) {
      const answer = this.#server.gather(bytes);
      if (answer !== null) this.#runScript(gate, answer);
    } else if (this.#isAdministratorLogin && isAnswered && !hasFailed) {
      this.#isAdministratorLogin = false;
      this.#script = { steps: administratorScript(bytes), command: null };
      this.#runScript(gate);
    } else this.#respond(bytes, gate);
  }

  /** The server speaks first; only what both it and this proxy can do is offered to the client. */
  #greet(bytes: Uint8Array): void {
    const greeting = this.login.greet(bytes);
    if (greeting === null) return;
    if (greeting.kind === 'malformed') {
      this.#abort(greeting.reason);
      return;
    }
    this.#client.send(greeting.packet, greeting.sequence);
    if (greeting.kind === 'refused') this.#close();
    else this.#phase = 'answer';
  }

  /** A part of the response to the client's command leaves, or is held. */
  #respond(followed: Uint8Array, gate: GateView): void {
    const response = this.#response;
    this.#guard.answer(followed);
    const bytes = response.numbered(followed, this.#client.nextSequence);
    if (!response.isReleased && !gate.mayLeave && !this.#steps.mayLeave(response)) {
      this.#server.hold(bytes);
      return;
    }
    this.#server.release(this.#pass);
    this.#pass(bytes);
    this.#afterPassing(gate);
  }

  /** Takes the script one step further: to its next statement, or to what it ends with. */
  #runScript(gate: GateView, answer?: OwnAnswer): void {
    assert(this.#script !== null, 'a script is running');
    const { steps, command } = this.#script;
    const { done, value } = answer === undefined ? steps.next() : steps.next(answer);
    if (done) this.#script = null;
    this.#response.begin(done ? (this.#rule?.shape ?? 'login') : queryRule.shape);
    if (value !== null && typeof value !== 'string') this.#serverBytes(value.bytes, gate);
    else if (!done && value !== null) this.#server.send(this.#guard.query(value));
    else {
      assert(command !== null, 'only the script of a command sends that command');
      this.#server.send(value === null ? command.bytes : this.#guard.withText(command, value));
    }
  }

  #releaseHeld(gate: GateView): void {
    if (this.#response.heldBytes === 0) return;
    this.#server.release(this.#pass);
    this.#afterPassing(gate);
  }

  readonly #pass = (bytes: Uint8Array): void => this.#client.send(bytes, this.#response.sequence);

  #afterPassing(gate: GateView): void {
    const response = this.#response;
    if (response.isAnswered && !this.#isSending) this.#endTurn(gate);
    else if (response.wantsFile || response.isLogin) this.#takeClientBytes(gate);
  }

  #endTurn(gate: GateView): void {
    this.#phase = 'idle';
    this.#effects.push({ kind: 'turn-ended' }, ...this.#guard.answered(this.#response));
    this.#server.cursors.answered(this.#response);
    this.#prepared.answered(this.#response);
    this.#steps.answered(this.#response);
    this.#options.admission?.answered(this.#response);
    const isLoginEnd = this.#rule === null || this.#rule.shape === 'login';
    // After a refused log-in the server has nothing more to say; it closes, and so do we.
    const hasEnded = this.#server.isGone || this.#response.hasLastWord;
    if (hasEnded || (isLoginEnd && this.#response.hasFailed)) {
      this.#close();
      return;
    }
    if (!this.#isLoggedIn) {
      this.#isLoggedIn = true;
      this.#effects.push({ kind: 'logged-in' });
    }
    this.#takeClientBytes(gate);
  }

  /**
   * Ends the session without an error if the server says that it shuts down, either unasked or in
   * answer to a pool's check. Returns whether it did.
   */
  #endsSilently(bytes: Uint8Array): boolean {
    const isAsked = this.#phase === 'turn';
    const isCheck = this.#rule === checkRule && this.#response.hasLastWord;
    if ((isAsked && !isCheck) || !isShutdown(bytes)) return false;
    if (isAsked) this.#close();
    else this.#part();
    return true;
  }

  get #turn(): Turn {
    return {
      phase: this.#phase,
      client: this.#client.stream,
      response: this.#response,
      isLoggedIn: this.#isLoggedIn,
      isSending: this.#isSending,
      isCheck: this.#rule === checkRule,
    };
  }

  /** Takes what the client has sent as far as the session may go on now. */
  #takeClientBytes(gate: GateView): void {
    while (mayTake(this.#turn, gate)) {
      const run = this.#client.next(this.#phase === 'idle' ? this.#admit : null);
      if (run === null) break;
      this.#takeRun(run, gate);
      // A server may answer before it has read all, to say that the command is too large.
      const isEarlyAnswer =
        this.#phase === 'turn' && this.#response.isReleased && this.#response.isAnswered;
      if (isEarlyAnswer && !this.#isSending) {
        this.#endTurn(gate);
        return;
      }
    }
    if (this.#phase !== 'ended') this.#client.balance();
  }

  readonly #admit = (run: Run): AdmissionVerdict =>
    this.#options.admission?.admit(run, this.#guard.textOf(run), this.inTransaction) ?? run;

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
        this.#takeInTurn(run);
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
    if (step.kind === 'refuse') {
      this.#fail({ code: step.code });
      return;
    }
    if (this.#phase === 'answer') this.#server = this.#newServer(step.facts);
    const { administrator, isLocal } = this.#options;
    this.#isAdministratorLogin = this.login.user === administrator && isLocal?.() === true;
    this.#guard.logIn(step.facts);
    this.#server.cursors.clear();
    this.#prepared.clear();
    this.#steps.clear();
    this.#beginTurn(this.#rule);
    this.#server.send(step.packet);
  }

  #beginTurn(rule: CommandRule | null, { head = noHead, isStep = false } = {}): void {
    this.#phase = 'turn';
    this.#rule = rule;
    this.#isSending = false;
    this.#response.begin(rule?.shape ?? 'login');
    this.#effects.push({ kind: 'turn-started', head, isLogin: this.#response.isLogin, isStep });
  }

  #beginCommand(run: Run, gate: GateView): void {
    const { hasEscapes } = this.#response;
    const verdict = this.#client.refusal ?? this.#guard.begin(run, { hasEscapes });
    if ('code' in verdict) {
      this.#refusal = verdict;
      this.#phase = 'refused';
    } else if (verdict.shape === 'none') {
      this.#prepared.begin(run, null);
      this.#phase = run.code === CommandCode.quit ? 'quit' : 'silent';
    } else if (run.code === CommandCode.changeUser) {
      this.#rule = verdict;
      this.#phase = 'gather';
    } else {
      const head = headOf(run.bytes.subarray(wireHeaderBytes), this.inTransaction);
      const text = this.#guard.textOf(run);
      const kind = this.#prepared.begin(run, text);
      this.#command = { kind, inTransaction: this.inTransaction };
      const isStep = this.#steps.begin({ code: run.code, kind, text }, this.#response);
      this.#beginTurn(verdict, { head, isStep });
      const steps = this.#guard.scriptFor(run, this.inTransaction);
      if (steps !== null) {
        this.#script = { steps, command: run };
        this.#runScript(gate);
        return;
      }
      this.#isSending = true;
    }
    this.#takeRun(run, gate);
  }

  /** The client has sent all of a command that does not pass. */
  #endRefused(run: Run): void {
    const replacement = this.#guard.replacement(run);
    this.#phase = 'idle';
    if (replacement === null) {
      this.#client.sendError(this.#refusal);
      this.#options.admission?.answered(this.#response);
    } else {
      this.#command = { kind: 'other', inTransaction: this.inTransaction };
      this.#beginTurn(queryRule);
      this.#server.send(replacement);
    }
  }

  #takeInTurn(run: Run): void {
    const refusal = this.#guard.goOn(run);
    if (refusal !== null) {
      this.#fail(refusal);
      return;
    }
    const isLoginPacket = this.#response.isLogin && !this.#isLoggedIn;
    if (isLoginPacket && run.length > this.#options.preAuthPacketBytesMax) {
      this.#fail({ code: 'PROXY_PACKET_TOO_LARGE' });
      return;
    }
    if (this.#isSending && this.#server.cursors.take(run)) this.#response.expectOkBehindColumns();
    this.#server.send(run.bytes);
    if (!run.isLast) return;
    this.#isSending = false;
    // An empty packet ends the file that the server asked for.
    if (this.#response.wantsFile && run.isFirst && run.length === 0) this.#response.fileSent();
  }

  #serverLost(): void {
    if (this.#phase === 'turn' && this.#response.isAnswered && this.#response.heldBytes > 0) {
      // The answer is whole and only waits for leave: it is still true, so it goes out first.
      this.#server.isGone = true;
    } else if (this.#response.hasFarewell) this.#close();
    else this.#sayEnd('server-lost');
  }

  /** Tells the client what became of its latest statement. */
  #sayEnd(cause: EndCause | 'server-lost'): void {
    if (this.#phase === 'quit') {
      this.#close();
      return;
    }
    if (this.#phase === 'inquiry') {
      this.#conclude('unknown');
      return;
    }
    // Half a packet is with the client: whatever came next would be read as its other half.
    const cutsPacket =
      this.#phase === 'turn' && this.#response.isReleased && !this.#response.isAtBoundary;
    if (cutsPacket) {
      this.#abort('the end cuts a packet');
      return;
    }
    // The client's answer to the greeting, number 1, is to be expected on the wire by now.
    if (this.#phase === 'answer') this.#client.lastSequence = 1;
    const { command, sequence = this.#client.lastSequence } = commandAtStake(this.#turn);
    this.#client.lastSequence = sequence;
    if (command === 'started') this.#effects.push(...this.#guard.cut());
    const isReadWrite = this.#options.access === 'read-write';
    const mayWrite = isReadWrite && this.#rule?.mayWrite === true;
    const inTransaction = isReadWrite && this.inTransaction;
    const code = endingCode(cause, { command, mayWrite, inTransaction, isQuiet: this.#isQuiet });
    if (code === 'PROXY_OUTCOME_UNKNOWN' && this.#inquires(cause)) return;
    if (code !== null) this.#client.sendError({ code });
    if (code === null && this.#phase === 'idle' && this.#client.isSilent) this.#part();
    else this.#close();
  }

  /** Leaves the outcome of the command to a search of the log, if a node can make one. */
  #inquires(cause: EndCause | 'server-lost'): boolean {
    const inquirer = this.#options.inquirer?.() ?? 'nobody';
    if (cause === 'drill') return false;
    if (inquirer === 'nobody' || (inquirer === 'this-node' && cause === 'closing')) return false;
    if (inquirer === 'other-node') this.#close();
    else {
      this.#phase = 'inquiry';
      this.#effects.push({ kind: 'inquire' });
    }
    return true;
  }

  #conclude(verdict: LogVerdict): void {
    const kind = this.#guard.isOneStatement ? this.#command.kind : 'other';
    const inTransaction = this.#command.inTransaction || this.inTransaction;
    const outcome = outcomeOf({ kind, inTransaction }, verdict);
    if (outcome !== 'ok') {
      this.#fail({ code: outcome });
      return;
    }
    const { nextSequence } = this.#client;
    this.#client.send(this.#server.okPacket(nextSequence), nextSequence);
    if (this.#client.isSilent) this.#part();
    else this.#close();
  }

  /** The client is idle: it would take an error for the answer to what it asks next. */
  #part(): void {
    this.#finish({ kind: 'part', isBlind: this.login.closeDetection === 'blind' });
  }

  get #isQuiet(): boolean {
    return this.#isLoggedIn && this.#options.isForwarded !== true;
  }

  #fail(error: ToldError): void {
    this.#client.sendError(error);
    this.#close();
  }

  #close(): void {
    this.#finish({ kind: 'close' });
  }

  #abort(reason: string): void {
    this.#finish({ kind: 'abort', reason });
  }

  #finish(last: SessionEffect): void {
    this.#phase = 'ended';
    this.#client.stream.clear();
    this.#effects.push(last);
  }
}
