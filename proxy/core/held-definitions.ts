import type { DefinitionQuestion } from '../../mysql-bridge/formats/protocol/definition-question.ts';
import { ErrorNumber } from '../../mysql-bridge/formats/protocol/error-numbers.ts';
import type { CommandGuard } from './guard/command-guard.ts';
import { errorAnswer } from './guard/script-steps.ts';
import type { LoginMachine } from './login/login-machine.ts';
import type { SessionEnd } from './session-end.ts';
import type { DefinitionVerdict, GateView, SessionEffect } from './session-types.ts';
import type { Run } from './wire/wire-cutter.ts';

/** The parts of the session machine that `HeldDefinitions` uses. */
export interface HoldingMachine {
  readonly guard: CommandGuard;
  readonly login: LoginMachine;
  emit(effect: SessionEffect): void;
  /** Takes these bytes as the server's response to the client's command. */
  answer(bytes: Uint8Array, gate: GateView): void;
}

interface Held {
  readonly question: DefinitionQuestion;
  /** The server has none of the command. */
  readonly isWhole: boolean;
  readonly send: (gate: GateView) => void;
}

/**
 * Holds the end of a command back until the node has reviewed its definitions. The session cannot
 * do that by a script, because its account may not see the programs of others.
 */
export class HeldDefinitions {
  readonly #machine: HoldingMachine;
  readonly #end: SessionEnd;
  #held: Held | null = null;

  constructor(machine: HoldingMachine, end: SessionEnd) {
    this.#machine = machine;
    this.#end = end;
  }

  /** Calls `send` when `run`, which the guard has just passed, may go to the server. */
  pass(run: Run, gate: GateView, send: (gate: GateView) => void): void {
    const { guard, login } = this.#machine;
    const definitions = guard.takeDefinitions(run);
    if (definitions === null) {
      send(gate);
      return;
    }
    const question = { ...definitions, connectionId: login.connectionId ?? 0 };
    this.#held = { question, isWhole: run.isFirst, send };
    this.#machine.emit({ kind: 'review', question });
  }

  reviewed({ question, refusal }: DefinitionVerdict, gate: GateView): void {
    const held = this.#held;
    if (held?.question !== question) return;
    this.#held = null;
    if (refusal === null) held.send(gate);
    else if (held.isWhole && refusal.code === 'PROXY_NOT_REPLICATED') {
      const message = `${refusal.code}: ${refusal.detail}`;
      const error = { number: ErrorNumber.notSupportedYet, sqlState: '42000', message };
      this.#machine.answer(errorAnswer(error).bytes, gate);
    } else this.#end.fail(refusal);
  }

  /** Another turn begins, so a verdict that is still to come counts for nothing. */
  cancel(): void {
    this.#held = null;
  }
}
