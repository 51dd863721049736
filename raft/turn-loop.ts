import { assert } from '../base/assert.ts';
import { soon } from '../base/soon.ts';
import type { Effect } from './core/effects.ts';
import type { Input } from './core/inputs.ts';
import type { Machine } from './machine.ts';

export interface TurnLoopOptions {
  readonly machine: Pick<Machine, 'step'>;
  readonly beforeStep: (input: Input) => void;
  /** Called also when the step threw. */
  readonly afterStep: () => void;
  /** The machine has taken every input that was waiting. */
  readonly afterInputs: () => void;
  /** Gets the effects of all steps since the last call, in order. It may enqueue more inputs. */
  readonly onEffects: (effects: Effect[]) => void;
  /** The machine or a callback threw. */
  readonly onFailure: (error: unknown) => void;
}

/**
 * Drives the Raft machine in turns. A turn steps through every waiting input, and then hands over
 * all their effects together. Turns never nest. All inputs from one round of the event loop share
 * a turn, and therefore one disk write and one message per peer.
 */
export class TurnLoop {
  readonly #options: TurnLoopOptions;
  #inputs: Input[] = [];
  #effects: Effect[] = [];
  #isTurnDue = false;
  #isStepping = false;
  #isStopped = false;

  constructor(options: TurnLoopOptions) {
    this.#options = options;
  }

  enqueue(input: Input): void {
    if (this.#isStopped) return;
    this.#inputs.push(input);
    this.wake();
  }

  /**
   * Steps through `input` at once, for a caller that needs the result. The effects that it returns
   * are also part of the next turn.
   */
  stepNow(input: Input): readonly Effect[] {
    assert(!this.#isStepping, 'a proposal is made outside of the machine');
    // Inputs that have already arrived come first: one may say that this node no longer leads.
    this.#stepWaiting();
    const effects = this.#step(input);
    this.wake();
    return effects;
  }

  /** Schedules a turn, unless one is due already. */
  wake(): void {
    if (this.#isTurnDue || this.#isStopped) return;
    this.#isTurnDue = true;
    soon(() => this.#turn());
  }

  /** Drops all waiting inputs and effects. No turn starts afterwards. */
  stop(): void {
    this.#isStopped = true;
    this.#inputs = [];
    this.#effects = [];
  }

  #turn(): void {
    try {
      while (!this.#isStopped) {
        this.#stepWaiting();
        const effects = this.#effects;
        this.#effects = [];
        this.#options.onEffects(effects);
        if (this.#inputs.length === 0 && this.#effects.length === 0) break;
      }
    } catch (error) {
      this.#options.onFailure(error);
    } finally {
      this.#isTurnDue = false;
    }
  }

  #stepWaiting(): void {
    while (this.#inputs.length > 0) {
      const inputs = this.#inputs;
      this.#inputs = [];
      for (const input of inputs) {
        if (this.#isStopped) return;
        this.#step(input);
      }
    }
    this.#options.afterInputs();
  }

  #step(input: Input): readonly Effect[] {
    assert(!this.#isStepping, 'the machine is never entered twice');
    this.#options.beforeStep(input);
    this.#isStepping = true;
    try {
      const effects = this.#options.machine.step(input);
      for (const effect of effects) this.#effects.push(effect);
      return effects;
    } catch (error) {
      this.#options.onFailure(error);
      throw error;
    } finally {
      this.#isStepping = false;
      this.#options.afterStep();
    }
  }
}
