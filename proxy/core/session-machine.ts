import { assert, assertNever } from '../../base/assert.ts';
import { CommandCode, wireHeaderBytes } from '../../mysql-bridge/protocol/constants.ts';
import type { ClientErrorCode } from './client-error.ts';
import { headOf, noHead } from './commit-forecast.ts';
import type { Sight } from './driver-sight.ts';
import { endingCode } from './ending.ts';
import { isShutdown } from './farewell.ts';
import { CommandGuard, type ToldError } from './guard/command-guard.ts';
import { type ClientTls, readCertificateNote, withNote } from './login/client-tls.ts';
import { GreetingReader, PacketGatherer, readAnswer, readChangeUser } from './login/login.ts';
import type {
  EndCause,
  GateView,
  SessionEffect,
  SessionInput,
  SessionMachineOptions,
  SessionPhase,
} from './session-types.ts';
import { TransactionSteps } from './transaction-steps.ts';
import { commandAtStake, mayTake, type Turn } from './turn.ts';
import { ClientStream } from './wire/client-stream.ts';
import { type CommandRule, checkRule, queryRule } from './wire/command-table.ts';
import { ResponseStream } from './wire/response-stream.ts';
import { StatementCursors } from './wire/statement-cursors.ts';
import type { Run } from './wire/wire-cutter.ts';

/**
 * One session between a client and a server: what passes, what is held, and what is said when it
 * must end. It has no socket and no clock. One command at a time is with the server; what the
 * client sends ahead waits here. No command is ever sent twice (HAZARDS C9, H33).
 */
export class SessionMachine {
  /** What the client says of its TLS. Only of another node this is to be believed. */
  saysTls: ClientTls | null = null;
  user = '';
  /** The server's own number of this connection, as KILL takes it. */
  connectionId: number | null = null;
  readonly #options: SessionMachineOptions;
  readonly #client: ClientStream;
  readonly #guard: CommandGuard;
  readonly #greeting: GreetingReader;
  readonly #gatherer: PacketGatherer;
  readonly #cursors = new StatementCursors();
  readonly #steps = new TransactionSteps(() => this.#options.confirmsOnce?.(this.user) === true);
  #effects: SessionEffect[] = [];
  #phase: SessionPhase = 'greeting';
  #response = new ResponseStream(0);
  #rule: CommandRule | null = null;
  #refusal: ToldError = { code: 'PROXY_COMMAND_UNKNOWN' };
  #isLoggedIn = false;
  /** The command of this turn has not been passed to its end. */
  #isSending = false;
  #isServerPaused = false;
  #isServerGone = false;
  /** Of the latest wire packet that either side has been given; -1 before the first. */
  #lastSequence = -1;
  #sight: Sight = 'unknown';
  #offered = 0;
  #capabilities = 0;

  constructor(options: SessionMachineOptions) {
    this.#options = options;
    this.#client = new ClientStream(options.queuedBytesMax);
    this.#greeting = new GreetingReader(options.preAuthPacketBytesMax);
    this.#guard = new CommandGuard(options);
    this.#gatherer = new PacketGatherer(options.preAuthPacketBytesMax);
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
    const isIdle = this.#phase === 'idle' && this.#client.peek() === null;
    return this.#sight === 'watchful' && isIdle && !this.inTransaction;
  }

  step(input: SessionInput, gate: GateView): readonly SessionEffect[] {
    if (this.#phase === 'ended') return [];
    this.#effects = [];
    switch (input.kind) {
      case 'server-bytes':
        this.#serverBytes(input.bytes, gate);
        break;
      case 'client-bytes':
        this.#client.push(input.bytes);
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
      case 'end':
        if (input.unread !== undefined) this.#client.push(input.unread);
        this.#sayEnd(input.cause);
        break;
      default:
        assertNever(input);
    }
    return this.#effects;
  }

  #serverBytes(bytes: Uint8Array, gate: GateView): void {
    switch (this.#phase) {
      case 'greeting':
        this.#greet(bytes);
        break;
      case 'turn':
        this.#respond(bytes, gate);
        break;
      default:
        this.#farewell(bytes);
    }
  }

  /** The server speaks first; only what both it and this proxy can do is offered to the client. */
  #greet(bytes: Uint8Array): void {
    const greeting = this.#greeting.take(bytes);
    if (greeting === null) return;
    if (greeting.kind === 'malformed') {
      this.#abort(greeting.reason);
      return;
    }
    this.#lastSequence = greeting.sequence;
    this.#effects.push({ kind: 'to-client', bytes: greeting.packet });
    if (greeting.kind === 'refused') {
      this.#close();
      return;
    }
    this.connectionId = greeting.connectionId;
    this.#offered = greeting.capabilities;
    this.#phase = 'answer';
  }

  /** Of the response to the command in flight: its end is found, and it leaves or is held. */
  #respond(received: Uint8Array, gate: GateView): void {
    const response = this.#response;
    const told = this.#guard.answer(received, this.#effects);
    if (told === null) return;
    const bytes = response.numbered(told, (this.#lastSequence + 1) & 0xff);
    const mayEndUnsaid = this.#rule === checkRule && this.#mayEndUnsaid(bytes);
    if (!response.follow(bytes)) {
      this.#abort('the response breaks the protocol');
      return;
    }
    if (response.hasLastWord && mayEndUnsaid) {
      this.#close();
      return;
    }
    if (!response.isReleased && !gate.mayLeave && !this.#steps.mayLeave(response)) {
      this.#hold(bytes);
      return;
    }
    this.#passHeld();
    this.#pass(bytes);
    this.#afterPassing(gate);
  }

  #hold(bytes: Uint8Array): void {
    if (this.#response.heldBytes === 0) this.#effects.push({ kind: 'held' });
    this.#response.hold(bytes);
    if (this.#isServerPaused || this.#response.heldBytes < this.#options.heldBytesMax) return;
    this.#isServerPaused = true;
    this.#effects.push({ kind: 'read-server', on: false });
  }

  #releaseHeld(gate: GateView): void {
    if (this.#response.heldBytes === 0) return;
    this.#passHeld();
    this.#afterPassing(gate);
  }

  #passHeld(): void {
    for (const bytes of this.#response.release()) this.#pass(bytes);
    if (!this.#isServerPaused) return;
    this.#isServerPaused = false;
    this.#effects.push({ kind: 'read-server', on: true });
  }

  #pass(bytes: Uint8Array): void {
    this.#lastSequence = this.#response.sequence;
    this.#effects.push({ kind: 'to-client', bytes });
  }

  #afterPassing(gate: GateView): void {
    const response = this.#response;
    if (response.isAnswered && !this.#isSending) this.#endTurn(gate);
    else if (response.wantsFile || response.isLogin) this.#takeClientBytes(gate);
  }

  #endTurn(gate: GateView): void {
    this.#phase = 'idle';
    this.#effects.push({ kind: 'turn-ended' }, ...this.#guard.answered(this.#response.hasFailed));
    this.#cursors.answered(this.#response);
    this.#steps.answered(this.#response);
    const isLoginEnd = this.#rule === null || this.#rule.shape === 'login';
    // After a refused log-in the server has nothing more to say; it closes, and so do we.
    const hasEnded = this.#isServerGone || this.#response.hasLastWord;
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

  /** The server speaks unasked: an ERR before it closes the connection, and nothing else. */
  #farewell(bytes: Uint8Array): void {
    if (!this.#response.follow(bytes)) this.#abort('the server speaks unasked');
    else if (this.#mayEndUnsaid(bytes)) this.#part();
    else this.#pass(bytes);
  }

  #mayEndUnsaid(farewell: Uint8Array): boolean {
    return this.#isQuiet && !this.inTransaction && isShutdown(farewell);
  }

  get #turn(): Turn {
    return {
      phase: this.#phase,
      client: this.#client,
      response: this.#response,
      isLoggedIn: this.#isLoggedIn,
      isSending: this.#isSending,
      isCheck: this.#rule === checkRule,
    };
  }

  /** Takes what the client has sent as far as the session may go on now. */
  #takeClientBytes(gate: GateView): void {
    while (mayTake(this.#turn, gate)) {
      const run = this.#client.next({ beginsCommand: this.#phase === 'idle' });
      if (run === null) break;
      this.#takeRun(run);
      // A server may answer before it has read all, to say that the command is too large.
      const isEarlyAnswer =
        this.#phase === 'turn' && this.#response.isReleased && this.#response.isAnswered;
      if (isEarlyAnswer && !this.#isSending) {
        this.#endTurn(gate);
        return;
      }
    }
    this.#balanceClient();
  }

  #takeRun(run: Run): void {
    switch (this.#phase) {
      case 'answer':
        this.#takeAnswer(run);
        return;
      case 'idle':
        this.#beginCommand(run);
        return;
      case 'turn':
        this.#takeInTurn(run);
        return;
      case 'silent':
        this.#cursors.take(run);
        this.#toServer(run);
        if (run.isLast) this.#phase = 'idle';
        return;
      case 'quit':
        this.#toServer(run);
        return;
      case 'refused':
        this.#lastSequence = run.sequence;
        if (run.isLast) this.#endRefused(run);
        return;
      case 'gather':
        this.#gatherChangeUser(run);
        return;
      default:
        assert(false, `no client bytes are taken in phase ${this.#phase}`);
    }
  }

  #takeAnswer(run: Run): void {
    const packet = this.#gather(run);
    if (packet === null) return;
    const payload = packet.subarray(wireHeaderBytes);
    const note = this.#options.isForwarded === true ? readCertificateNote(payload) : null;
    if (note !== null) {
      this.saysTls = { certificate: note };
      return;
    }
    const told = this.#options.tellsTls?.() ?? null;
    const answer = readAnswer(payload, told !== null);
    if (answer.kind === 'refused') {
      this.#fail(answer.code);
      return;
    }
    if (!this.#admit(answer.user)) return;
    if (answer.saysTls) this.saysTls ??= { certificate: null };
    this.#sight = answer.sight;
    this.#capabilities = answer.capabilities & this.#offered;
    this.#guard.loggedIn({ schema: answer.schema, capabilities: this.#capabilities });
    this.#response = new ResponseStream(this.#capabilities);
    this.#beginTurn(null);
    this.#effects.push({ kind: 'to-server', bytes: withNote(told, answer.payload, run.sequence) });
  }

  /** A packet of a log-in once it is whole. */
  #gather(run: Run): Uint8Array | null {
    this.#lastSequence = run.sequence;
    const packet = this.#gatherer.add(run);
    if (packet !== 'too-large') return packet;
    this.#fail('PROXY_PACKET_TOO_LARGE');
    return null;
  }

  #beginTurn(rule: CommandRule | null, { head = noHead, isStep = false } = {}): void {
    this.#phase = 'turn';
    this.#rule = rule;
    this.#isSending = false;
    this.#response.begin(rule?.shape ?? 'login');
    this.#effects.push({ kind: 'turn-started', head, isLogin: this.#response.isLogin, isStep });
  }

  #beginCommand(run: Run): void {
    this.#lastSequence = run.sequence;
    const verdict = this.#guard.begin(run, { hasEscapes: this.#response.hasEscapes });
    if ('code' in verdict) {
      this.#refusal = verdict;
      this.#phase = 'refused';
    } else if (verdict.shape === 'none') {
      this.#phase = run.code === CommandCode.quit ? 'quit' : 'silent';
    } else if (run.code === CommandCode.changeUser) {
      this.#rule = verdict;
      this.#phase = 'gather';
    } else {
      const head = headOf(run.bytes.subarray(wireHeaderBytes), this.inTransaction);
      const isStep = this.#steps.begin(run, this.#guard.textOf(run), this.#response);
      this.#beginTurn(verdict, { head, isStep });
      this.#isSending = true;
    }
    this.#takeRun(run);
  }

  /** The client has sent all of a command that does not pass. */
  #endRefused(run: Run): void {
    const replacement = this.#guard.replacement(run);
    this.#phase = 'idle';
    if (replacement === null) this.#error(this.#refusal);
    else {
      this.#beginTurn(queryRule);
      this.#effects.push({ kind: 'to-server', bytes: replacement });
    }
  }

  #takeInTurn(run: Run): void {
    const refusal = this.#guard.goOn(run);
    if (refusal !== null) {
      this.#lastSequence = run.sequence;
      this.#fail(refusal.code, refusal);
      return;
    }
    const isLoginPacket = this.#response.isLogin && !this.#isLoggedIn;
    if (isLoginPacket && run.length > this.#options.preAuthPacketBytesMax) {
      this.#lastSequence = run.sequence;
      this.#fail('PROXY_PACKET_TOO_LARGE');
      return;
    }
    if (this.#isSending && this.#cursors.take(run)) this.#response.expectOkBehindColumns();
    this.#toServer(run);
    if (!run.isLast) return;
    this.#isSending = false;
    // An empty packet ends the file that the server asked for.
    if (this.#response.wantsFile && run.isFirst && run.length === 0) this.#response.fileSent();
  }

  #toServer(run: Run): void {
    this.#lastSequence = run.sequence;
    this.#effects.push({ kind: 'to-server', bytes: run.bytes });
  }

  #gatherChangeUser(run: Run): void {
    const packet = this.#gather(run);
    if (packet === null) return;
    const change = readChangeUser(packet);
    if (change === null) {
      this.#fail('PROXY_PACKET_MALFORMED');
    } else if (this.#admit(change.user)) {
      this.#guard.changedUser(change.schema);
      this.#cursors.clear();
      this.#steps.clear();
      this.#beginTurn(this.#rule);
      this.#effects.push({ kind: 'to-server', bytes: packet });
    }
  }

  /** False, and the session ends, when the account may not be used here. */
  #admit(user: string): boolean {
    this.user = user;
    if (!this.#options.reservedUsers.includes(user)) return true;
    this.#fail('PROXY_ACCESS_DENIED');
    return false;
  }

  /** Stops reading a client that sends too far ahead, and starts again once it is taken. */
  #balanceClient(): void {
    if (this.#phase === 'ended') return;
    const isRead = this.#client.balance();
    if (isRead !== null) this.#effects.push({ kind: 'read-client', on: isRead });
  }

  #serverLost(): void {
    if (this.#phase === 'turn' && this.#response.isAnswered && this.#response.heldBytes > 0) {
      // The answer is whole and only waits for leave: it is still true, so it goes out first.
      this.#isServerGone = true;
    } else if (this.#response.hasFarewell) this.#close();
    else this.#sayEnd('server-lost');
  }

  /** Tells the client what became of its latest statement. */
  #sayEnd(cause: EndCause | 'server-lost'): void {
    if (this.#phase === 'quit') {
      this.#close();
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
    if (this.#phase === 'answer') this.#lastSequence = 1;
    const { command, sequence = this.#lastSequence } = commandAtStake(this.#turn);
    this.#lastSequence = sequence;
    if (command === 'started') this.#effects.push(...this.#guard.cut());
    const isReadWrite = this.#options.access === 'read-write';
    const mayWrite = isReadWrite && this.#rule?.mayWrite === true;
    const inTransaction = isReadWrite && this.inTransaction;
    const code = endingCode(cause, { command, mayWrite, inTransaction, isQuiet: this.#isQuiet });
    if (code !== null) this.#error({ code });
    if (code === null && this.#phase === 'idle' && this.#client.peek() === null) this.#part();
    else this.#close();
  }

  /** The client is idle: it would take an error for the answer to what it asks next. */
  #part(): void {
    this.#finish({ kind: 'part', isBlind: this.#sight === 'blind' });
  }

  get #isQuiet(): boolean {
    return this.#isLoggedIn && this.#options.isForwarded !== true;
  }

  #fail(code: ClientErrorCode, error: ToldError = { code }): void {
    this.#error(error);
    this.#close();
  }

  #error(error: ToldError): void {
    this.#effects.push({ kind: 'error', ...error, sequence: (this.#lastSequence + 1) & 0xff });
  }

  #close(): void {
    this.#finish({ kind: 'close' });
  }

  #abort(reason: string): void {
    this.#finish({ kind: 'abort', reason });
  }

  #finish(last: SessionEffect): void {
    this.#phase = 'ended';
    this.#client.clear();
    this.#effects.push(last);
  }
}
