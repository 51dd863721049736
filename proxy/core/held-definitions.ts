import type { NodeQuestion } from '../../mysql-bridge/formats/protocol/definition-question.ts';
import { ErrorNumber } from '../../mysql-bridge/formats/protocol/error-numbers.ts';
import type { ProxyClientError } from './client-error.ts';
import type { CommandGuard } from './guard/command-guard.ts';
import { errorAnswer } from './guard/script-steps.ts';
import type { LoginMachine } from './login/login-machine.ts';
import type { OwnAnswer, ScriptQuestion } from './own-statements.ts';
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
  readonly question: NodeQuestion;
  readonly onVerdict: (refusal: ProxyClientError | null, gate: GateView) => void;
}

const agreed: OwnAnswer = { bytes: new Uint8Array(), error: null, rows: [] };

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
    const definitions = this.#machine.guard.takeDefinitions(run);
    if (definitions === null) {
      send(gate);
      return;
    }
    this.#hold(definitions, (refusal, later) => {
      if (refusal === null) send(later);
      // The server has none of a command whose first part is also its last.
      else if (run.isFirst && refusal.code === 'PROXY_NOT_REPLICATED')
        this.#machine.answer(answerTo(refusal).bytes, later);
      else this.#end.fail(refusal);
    });
  }

  ask(question: ScriptQuestion, onAnswer: (answer: OwnAnswer, gate: GateView) => void): void {
    this.#hold(question, (refusal, gate) => onAnswer(refusal ? answerTo(refusal) : agreed, gate));
  }

  reviewed({ question, refusal }: DefinitionVerdict, gate: GateView): void {
    const held = this.#held;
    if (held?.question !== question) return;
    this.#held = null;
    held.onVerdict(refusal, gate);
  }

  #hold(asked: ScriptQuestion, onVerdict: Held['onVerdict']): void {
    const { guard, login } = this.#machine;
    const question = {
      characterSet: guard.reading.clientSet,
      schema: guard.reading.schema,
      ...asked,
      connectionId: login.connectionId ?? 0,
    };
    this.#held = { question, onVerdict };
    this.#machine.emit({ kind: 'review', question });
  }

  /** Another turn begins, so a verdict that is still to come counts for nothing. */
  cancel(): void {
    this.#held = null;
  }
}

function answerTo({ code, detail }: ProxyClientError): OwnAnswer {
  const message = `${code}: ${detail}`;
  return errorAnswer({ number: ErrorNumber.notSupportedYet, sqlState: '42000', message });
}
