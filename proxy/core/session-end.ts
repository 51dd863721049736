import type { SessionAudit } from './audit/session-audit.ts';
import type { KillNotice, ProxyClientError } from './client-error.ts';
import type { ClientHalf } from './client-half.ts';
import { endingCode } from './ending.ts';
import { isShutdown } from './final-error.ts';
import type { CommandGuard } from './guard/command-guard.ts';
import type { LoginMachine } from './login/login-machine.ts';
import { type LogVerdict, outcomeOf } from './outcome.ts';
import type { ServerHalf } from './server-half.ts';
import type { SessionCommands } from './session-commands.ts';
import type { EndCause, SessionEffect, SessionMachineOptions } from './session-types.ts';
import { commandAtStake, type Turn } from './turn.ts';

/** The parts of the session machine that `SessionEnd` uses. */
export interface EndingMachine {
  readonly options: SessionMachineOptions;
  readonly login: LoginMachine;
  readonly client: ClientHalf;
  readonly guard: CommandGuard;
  readonly commands: SessionCommands;
  readonly audit: SessionAudit | null;
  server(): ServerHalf;
  turn(): Turn;
  emit(effect: SessionEffect): void;
  enter(phase: 'inquiry' | 'ended'): void;
}

/** Ends a session, and chooses the error that its client gets (HAZARDS C9, H16). */
export class SessionEnd {
  readonly #machine: EndingMachine;

  constructor(machine: EndingMachine) {
    this.#machine = machine;
  }

  serverLost(): void {
    const { phase, response } = this.#machine.turn();
    if (phase === 'turn' && response.isAnswered && response.heldBytes > 0) {
      // The response is complete, and only waits for leadership to be confirmed. It is still valid,
      // so it is sent first.
      this.#machine.server().isGone = true;
    } else if (response.hasUnsolicitedError) this.close();
    else this.report('server-lost');
  }

  /**
   * Ends an application's session without an error if the server says that it shuts down, either
   * unasked or in answer to a pool's check. A command that is held meanwhile is answered with "not
   * executed". Returns whether the session has ended.
   */
  endsSilently(bytes: Uint8Array): boolean {
    if (!isShutdown(bytes)) return false;
    const turn = this.#machine.turn();
    const isAsked = turn.phase === 'turn';
    const isCheck = turn.isCheck && turn.response.hasSessionEndError;
    if (!this.#isQuiet(turn) || (isAsked && !isCheck)) return false;
    if (isAsked) this.close();
    else if (this.#machine.client.isSilent) this.#endIdle();
    else this.report('moved');
    return true;
  }

  /** Ends the session, and reports the outcome of the latest statement to the client. */
  report(cause: EndCause | 'server-lost'): void {
    const turn = this.#machine.turn();
    const { phase, response } = turn;
    // The client has received part of a packet, and would read an error as the rest of it.
    const cutsPacket = phase === 'turn' && response.isPacketOpen;
    if (phase === 'quit') this.close();
    else if (phase === 'inquiry') this.conclude('unknown');
    else if (cutsPacket) this.abort('the end cuts a packet');
    else this.#reportOutcome(cause, turn);
  }

  expectKill(notice: KillNotice): void {
    if ('rejection' in notice) this.#reject(notice.rejection);
    else this.#machine.server().response.expectKill(notice);
  }

  /** The leader will not propose what the running statement has logged, so it never commits. */
  #reject(reason: string): void {
    const { client, emit, guard } = this.#machine;
    const turn = this.#machine.turn();
    for (const effect of guard.cut()) emit(effect);
    client.lastSequence = commandAtStake(turn).sequence ?? client.lastSequence;
    if (turn.response.isPacketOpen) this.abort('the end cuts a packet');
    else this.fail({ code: 'PROXY_NOT_REPLICATED_ROLLBACK', detail: reason });
  }

  /** The log has been searched for the latest command. */
  conclude(verdict: LogVerdict): void {
    const { client, commands, guard } = this.#machine;
    const server = this.#machine.server();
    const kind = guard.isOneStatement ? commands.latest.kind : 'other';
    const inTransaction = commands.latest.inTransaction || server.response.inTransaction;
    const outcome = outcomeOf({ kind, inTransaction }, verdict);
    if (outcome !== 'ok' && (inTransaction || !commands.isPoolReset)) {
      this.fail({ code: outcome });
      return;
    }
    this.#machine.audit?.end('PROXY_COMMITTED');
    client.send(server.okPacket(client.nextSequence), client.nextSequence);
    if (client.isSilent) this.#endIdle();
    else this.close();
  }

  fail(error: ProxyClientError): void {
    this.#machine.audit?.end(error.code);
    this.#machine.client.sendError(error);
    this.close();
  }

  close(): void {
    this.#finish({ kind: 'close' });
  }

  abort(reason: string): void {
    this.#finish({ kind: 'abort', reason });
  }

  #reportOutcome(cause: EndCause | 'server-lost', turn: Turn): void {
    const { client, emit, guard, options } = this.#machine;
    // The client has probably sent its handshake response, with sequence number 1, by now.
    if (turn.phase === 'answer') client.lastSequence = 1;
    const { command, sequence = client.lastSequence } = commandAtStake(turn);
    client.lastSequence = sequence;
    if (command === 'started') for (const effect of guard.cut()) emit(effect);
    const isReadWrite = options.access === 'read-write';
    const code = endingCode(cause, {
      command,
      mayWrite: isReadWrite && turn.mayWrite,
      inTransaction: isReadWrite && turn.response.inTransaction,
      isQuiet: this.#isQuiet(turn),
    });
    if (code === 'PROXY_OUTCOME_UNKNOWN' && this.#inquires(cause)) return;
    const announced = code === 'PROXY_OUTCOME_UNKNOWN' ? null : turn.response.endCode;
    if (code !== null) this.fail({ code: announced ?? code });
    else if (turn.phase === 'idle' && client.isSilent) this.#endIdle();
    else this.close();
  }

  /** Leaves the outcome of the command to a search of the log, if a node can make one. */
  #inquires(cause: EndCause | 'server-lost'): boolean {
    const inquirer = this.#machine.options.inquirer?.() ?? 'nobody';
    if (cause === 'drill') return false;
    if (inquirer === 'nobody' || (inquirer === 'this-node' && cause === 'closing')) return false;
    if (inquirer === 'other-node') this.close();
    else {
      this.#machine.enter('inquiry');
      this.#machine.emit({ kind: 'inquire' });
    }
    return true;
  }

  #isQuiet({ isLoggedIn }: Turn): boolean {
    return isLoggedIn && this.#machine.options.isForwarded !== true;
  }

  /** Ends an idle session without an error, which the client would take for its next response. */
  #endIdle(): void {
    this.#finish({ kind: 'part', isBlind: this.#machine.login.closeDetection === 'blind' });
  }

  #finish(last: SessionEffect): void {
    this.#machine.audit?.closed({ byClient: this.#machine.turn().phase === 'quit' });
    this.#machine.enter('ended');
    this.#machine.client.stream.clear();
    this.#machine.emit(last);
  }
}
