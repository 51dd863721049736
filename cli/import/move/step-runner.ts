import { assert } from '../../../base/assert.ts';
import { after, type Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import { unlessAborted } from '../../../base/unless-aborted.ts';
import type { MovePhase } from '../../../mysql-bridge/formats/protocol/move-phase.ts';
import type { ImportTarget } from '../cluster-connection.ts';
import type { MoveAction, MoveProcedure, MoveStep, StepResult } from '../core/cutover-steps.ts';
import { ImportError } from '../errors.ts';
import type { OldServerAddress } from '../old-server.ts';
import { changePhase, type MoveDetails, type MoveRecord } from './move-record.ts';
import { type MoveActions, recordedActions } from './recorded-actions.ts';
import type { RunSql } from './sql.ts';
import { type TakenOver, takeOver } from './take-over.ts';

export interface StepOptions {
  readonly target: ImportTarget;
  /** Null if the source's password was not given. Then every action at the source fails. */
  readonly source: OldServerAddress | null;
  readonly clock: Clock;
  readonly print: (line: string) => void;
  /** A new attempt to move the writes. Its details are recorded with its first phase. */
  readonly attempt?: {
    readonly details: Partial<MoveDetails>;
    readonly actions: MoveActions;
    readonly timeoutSeconds: number;
  };
}

export interface StepsOutcome {
  readonly phase: MovePhase;
  /** Describes the first step that failed. */
  readonly failure: string;
  /** How long neither side took writes. */
  readonly pausedMs: number;
}

const stepSeconds = scaledDeadline(60_000) / 1000;
const retryMs = 1000;

const actionTexts: Readonly<Record<MoveAction, string>> = {
  'prepare-way-back': 'preparing the way back',
  'fence-source': 'stopping writes at the source',
  'catch-up': 'applying the last changes',
  'raise-counters': 'raising AUTO_INCREMENT counters',
  'check-other-writers': 'checking for other writers in the cluster',
  'check-accounts': 'checking that no account or setting has changed',
  'start-way-back': 'starting the way back',
  'confirm-fence': 'checking that the source has taken no more writes',
  'open-cluster': 'opening the cluster for writes',
  'fence-cluster': 'stopping writes in the cluster',
  'drain-way-back': 'waiting until the source has every write',
  'remove-channel': 'ending replication at the source',
  'open-source': 'opening the source for writes',
  'drop-account': 'dropping the accounts of the way back',
};

/**
 * Performs the steps of a procedure. Rejects with CUTOVER_INTERRUPTED unless the move comes to
 * rest.
 */
export async function runSteps(
  procedure: MoveProcedure,
  options: StepOptions,
): Promise<StepsOutcome> {
  using runner = new StepRunner(options);
  let next = procedure.next();
  while (!next.done) next = procedure.next(await runner.perform(next.value));
  const { failures, pausedMs } = runner;
  if (next.value !== null)
    return {
      phase: next.value,
      failure: failures[0] ?? 'another command has taken over',
      pausedMs,
    };
  const message = `${failures.at(-1)}. Possibly neither side takes writes. Repair the cause, and run the same command again`;
  throw new ImportError('CUTOVER_INTERRUPTED', message);
}

class StepRunner implements Disposable {
  readonly failures: string[] = [];
  pausedMs = 0;
  readonly #options: StepOptions;
  readonly #beganMs: number;
  #fencedMs: number | null = null;
  #sides: TakenOver | null = null;
  #move: MoveRecord | null = null;

  constructor(options: StepOptions) {
    this.#options = options;
    this.#beganMs = options.clock.monotonicMs();
  }

  async perform(step: MoveStep): Promise<StepResult> {
    const { clock, attempt } = this.#options;
    if (step.kind === 'take-over' && this.failures.length > 1) await clock.delay(retryMs);
    const isTimed = step.kind === 'act' && step.isTimed && attempt !== undefined;
    const seconds = isTimed ? attempt.timeoutSeconds : stepSeconds;
    const deadline = new AbortController();
    const startTimer = (): (() => void) =>
      after(clock, Math.max(1, 1000 * seconds - (isTimed ? this.#elapsedMs : 0)), () =>
        deadline.abort(new Error(`the timeout of ${seconds} s has passed`)),
      );
    let stopTimer = startTimer();
    // A step that must be completed has a statement for each schema and event, however many.
    const onAnswer = (): void => {
      if (isTimed || deadline.signal.aborted) return;
      stopTimer();
      stopTimer = startTimer();
    };
    try {
      return await unlessAborted(deadline.signal, this.#perform(step, deadline.signal, onAnswer));
    } catch (thrown) {
      endOnAssertion(thrown);
      this.failures.push(`${stepText(step)} failed: ${messageOf(thrown)}`);
      this.#print(`failed: ${messageOf(thrown)}`);
      return 'unknown';
    } finally {
      stopTimer();
      deadline.abort();
    }
  }

  [Symbol.dispose](): void {
    this.#sides?.close();
  }

  async #perform(step: MoveStep, signal: AbortSignal, onAnswer: () => void): Promise<StepResult> {
    const { attempt, target, source } = this.#options;
    if (step.kind === 'take-over') {
      this.#sides?.close();
      this.#sides = await takeOver({
        target,
        source,
        lockWaitSeconds: attempt?.timeoutSeconds ?? stepSeconds,
        signal,
      });
      this.#move = this.#sides.move;
      return { phase: this.#move.phase };
    }
    assert(this.#sides !== null && this.#move !== null, 'a procedure begins with a take-over');
    const watched = (run: RunSql): RunSql => until(signal, (sql) => run(sql).finally(onAnswer));
    const sides = { source: watched(this.#sides.source), cluster: watched(this.#sides.cluster) };
    if (step.kind === 'record') {
      this.#print(stepText(step));
      const isFirst = step.to === 'fencing' || step.to === 'going-back';
      const details = { ...this.#move.details, ...(isFirst && attempt?.details) };
      this.#move = { ...this.#move, phase: step.to, details };
      await changePhase(sides.cluster, step.from, this.#move);
      return 'done';
    }
    const action =
      attempt?.actions[step.action] ??
      recordedActions(this.#move, this.#options.print)[step.action];
    if (action === undefined) return 'done';
    this.#print(stepText(step));
    if (step.action.startsWith('fence-')) this.#fencedMs = this.#elapsedMs;
    await action(sides, signal);
    if (step.action.startsWith('open-')) this.pausedMs = this.#elapsedMs - (this.#fencedMs ?? 0);
    return 'done';
  }

  get #elapsedMs(): number {
    return this.#options.clock.monotonicMs() - this.#beganMs;
  }

  #print(text: string): void {
    this.#options.print(`${(this.#elapsedMs / 1000).toFixed(2).padStart(6)} s  ${text}`);
  }
}

/** An action that was given up must not send further statements. */
export function until(signal: AbortSignal, run: RunSql): RunSql {
  return async (sql) => {
    signal.throwIfAborted();
    return await unlessAborted(signal, run(sql));
  };
}

function stepText(step: MoveStep): string {
  if (step.kind === 'take-over') return 'connecting';
  return step.kind === 'record' ? `recording the phase "${step.to}"` : actionTexts[step.action];
}
