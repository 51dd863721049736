import { assert } from '../../base/assert.ts';
import { latin1 } from '../../base/bytes.ts';
import type { CommandGuard } from './guard/command-guard.ts';
import type { HeldDefinitions } from './held-definitions.ts';
import type { OwnAnswer, Script, ScriptQuestion } from './own-statements.ts';
import type { ServerHalf } from './server-half.ts';
import type { SessionCommands } from './session-commands.ts';
import type { SessionEnd } from './session-end.ts';
import type { GateView } from './session-types.ts';
import { queryRule, type ResponseShape } from './wire/command-table.ts';
import type { Run } from './wire/wire-cutter.ts';

/** A command that is sent in pieces keeps its results until the last of them has come. */
const answerBytesMax = 64 * 1024 * 1024;

type AnswerListener = (answer: OwnAnswer, gate: GateView) => void;

/** The parts of the session machine that `OwnCommands` uses. */
export interface CommandingMachine {
  readonly guard: CommandGuard;
  readonly commands: SessionCommands;
  server(): ServerHalf;
  /** The shape of the response that the client expects. */
  shape(): ResponseShape;
  /** Takes these bytes as the server's response to the client's command. */
  answer(bytes: Uint8Array, gate: GateView): void;
}

/** The commands that the proxy itself sends in a session, while the client's command waits. */
export class OwnCommands {
  readonly #machine: CommandingMachine;
  readonly #end: SessionEnd;
  readonly #node: HeldDefinitions;
  #onAnswer: AnswerListener | null = null;
  #answerBytes = 0;

  constructor(machine: CommandingMachine, end: SessionEnd, node: HeldDefinitions) {
    this.#end = end;
    this.#node = node;
    this.#machine = machine;
  }

  get isRunning(): boolean {
    return this.#onAnswer !== null;
  }

  /** Takes a part of the response to the command that is running. */
  take(bytes: Uint8Array, gate: GateView): void {
    this.#answerBytes += bytes.length;
    if (this.#answerBytes > answerBytesMax) {
      this.#end.abort('the results of a command that was sent in pieces are too large');
      return;
    }
    const answer = this.#machine.server().gather(bytes);
    if (answer !== null) this.#resume(answer, gate);
  }

  #resume(answer: OwnAnswer, gate: GateView): void {
    const onAnswer = this.#onAnswer;
    this.#onAnswer = null;
    onAnswer?.(answer, gate);
  }

  /** The session has left its server, which will not answer. */
  cancel(): void {
    this.#onAnswer = null;
  }

  /** Advances a script to its next statement, or to its result. */
  run(steps: Script, command: Run | null, gate: GateView, answer?: OwnAnswer): void {
    const { commands, guard } = this.#machine;
    const server = this.#machine.server();
    const { done, value } = answer === undefined ? steps.next() : steps.next(answer);
    if (done) this.#answerBytes = 0;
    else this.#onAnswer = (next, later): void => this.run(steps, command, later, next);
    if (typeof value === 'string') commands.variables.record(latin1(value), 'other');
    server.response.begin(done ? this.#machine.shape() : queryRule.shape);
    if (value !== null && typeof value !== 'string') {
      if (done) this.#machine.answer(value.bytes, gate);
      else this.#ask(value);
    } else if (!done && value !== null) server.send(guard.query(value));
    else {
      assert(command !== null, 'only the script of a command sends that command');
      server.send(value === null ? command.bytes : guard.withText(command, value));
    }
  }

  #ask(question: ScriptQuestion): void {
    const waiting = this.#onAnswer;
    this.#node.ask(question, (answer, gate) => {
      // The server may have answered first, with an error that ends the session.
      if (this.#onAnswer === waiting) this.#resume(answer, gate);
    });
  }

  /**
   * Prepares the statement that `command` names, and then calls `send`. An error goes to the client
   * instead, as it does when MySQL itself prepares a statement again.
   */
  prepareFor(command: Run, packet: Uint8Array, send: (gate: GateView) => void): void {
    const { prepared } = this.#machine.commands;
    const server = this.#machine.server();
    this.#onAnswer = ({ bytes, error }, gate): void => {
      this.#answerBytes = 0;
      server.response.begin(this.#machine.shape());
      if (error === null) {
        prepared.preparedAgain(server.response.preparedId);
        send(gate);
      } else {
        prepared.refused(command);
        this.#machine.answer(bytes, gate);
      }
    };
    server.response.begin('prepare');
    server.send(packet);
  }
}
