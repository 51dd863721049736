import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Comparison, TurnContender } from './comparisons/comparison.ts';
import type { TurnSample } from './core/sample.ts';
import type { Settings } from './core/settings.ts';
import type { Environment } from './environment.ts';
import { BenchError, failureText } from './errors.ts';
import { SliceRun } from './slices/slice-run.ts';
import { removeDirectory } from './work-directory.ts';

export interface RunOptions {
  readonly environment: Environment;
  readonly workDirectory: string;
  readonly rounds: number;
  /** Aborts at Ctrl-C. */
  readonly signal: AbortSignal;
  onProgress(progress: Progress): void;
}

export interface Progress {
  readonly round: number;
  readonly contender: string;
  readonly doing: string;
  /** From 0 to 1, by turns. */
  readonly share: number;
  readonly secondsLeft: number;
}

export interface ComparisonResult {
  readonly samples: readonly TurnSample[];
  /** The primary's settings in the last turn of each contender that reported them. */
  readonly settings: ReadonlyMap<string, Settings>;
  readonly notes: readonly string[];
  /** The turns that failed. Their samples are discarded, because the final checks did not pass. */
  readonly failures: readonly string[];
}

/** A turn is given up when it takes this many times as long as it should, and a minute more. */
const timeoutFactor = 4;
const timeoutExtraMs = 60_000;

/** Rejects only when aborted. */
export async function runComparison(
  { contenders }: Comparison,
  options: RunOptions,
): Promise<ComparisonResult> {
  const results = [
    await runTurns(
      contenders.filter((contender) => 'run' in contender),
      options,
    ),
    await new SliceRun(
      contenders.filter((contender) => 'slices' in contender),
      options,
    ).run(),
  ];
  return {
    samples: results.flatMap(({ samples }) => samples),
    settings: new Map(results.flatMap(({ settings }) => [...settings])),
    notes: results.flatMap(({ notes }) => notes),
    failures: results.flatMap(({ failures }) => failures),
  };
}

/** The order is the same in each round (A B A B), so that the machine's drift hits all alike. */
async function runTurns(
  contenders: readonly TurnContender[],
  options: RunOptions,
): Promise<ComparisonResult> {
  const samples: TurnSample[] = [];
  const settings = new Map<string, Settings>();
  const notes = new Set<string>();
  const failures: string[] = [];
  const pace = new Pace(contenders, options);
  for (let round = 1; round <= options.rounds; round += 1) {
    for (const contender of contenders) {
      options.signal.throwIfAborted();
      pace.begin(round, contender);
      const measured: TurnSample[] = [];
      try {
        await runTurn(contender, round, {
          ...options,
          record: (sample) => measured.push(sample),
          settings: (values) => settings.set(contender.name, values),
          note: (text) => notes.add(`${contender.name}: ${text}`),
          doing: (text) => pace.doing(text),
        });
        samples.push(...measured);
      } catch (thrown) {
        options.signal.throwIfAborted();
        failures.push(`round ${round}, ${contender.name}: ${failureText(thrown)}`);
      }
      pace.end(contender);
    }
  }
  return { samples, settings, notes: [...notes], failures };
}

async function runTurn(
  contender: TurnContender,
  round: number,
  options: RunOptions & {
    record(sample: TurnSample): void;
    settings(values: Settings): void;
    note(text: string): void;
    doing(text: string): void;
  },
): Promise<void> {
  const { environment, workDirectory } = options;
  const directory = join(workDirectory, `${contender.name}-${round}`);
  // Timers need whole milliseconds, and planned durations are fractional.
  const timeoutMs = Math.ceil(contender.turnSeconds * 1000 * timeoutFactor) + timeoutExtraMs;
  const late = AbortSignal.timeout(timeoutMs);
  const signal = AbortSignal.any([options.signal, late]);
  await mkdir(directory, { recursive: true, mode: 0o700 });
  try {
    await contender.run({
      ...environment,
      round,
      directory,
      signal,
      record: (sample) => options.record({ ...sample, contender: contender.name, round }),
      settings: options.settings,
      note: options.note,
      doing: options.doing,
    });
  } catch (thrown) {
    if (!late.aborted) throw thrown;
    const message = `not done after ${Math.round(timeoutMs / 1000)} s`;
    throw new BenchError('BENCH_TIMEOUT', message, { cause: thrown });
  } finally {
    await removeDirectory(directory);
  }
}

/** Estimates the remaining time, at first from the plan and then from the completed turns. */
class Pace {
  readonly #contenders: readonly TurnContender[];
  readonly #options: RunOptions;
  readonly #took = new Map<string, number>();
  #round = 1;
  #contender: TurnContender | null = null;
  #turns = 0;
  #beganMs = 0;

  constructor(contenders: readonly TurnContender[], options: RunOptions) {
    this.#contenders = contenders;
    this.#options = options;
  }

  begin(round: number, contender: TurnContender): void {
    this.#round = round;
    this.#contender = contender;
    this.#beganMs = this.#options.environment.clock.monotonicMs();
  }

  doing(text: string): void {
    const { rounds } = this.#options;
    this.#options.onProgress({
      round: this.#round,
      contender: this.#contender?.name ?? '',
      doing: text,
      share: this.#turns / (this.#contenders.length * rounds),
      secondsLeft: this.#secondsLeft(),
    });
  }

  end(contender: TurnContender): void {
    const { clock } = this.#options.environment;
    this.#turns += 1;
    this.#took.set(contender.name, (clock.monotonicMs() - this.#beganMs) / 1000);
  }

  #secondsLeft(): number {
    const each = (contender: TurnContender): number =>
      this.#took.get(contender.name) ?? contender.turnSeconds;
    const round = this.#contenders.reduce((sum, contender) => sum + each(contender), 0);
    const done = this.#contenders
      .slice(0, this.#turns % this.#contenders.length)
      .reduce((sum, contender) => sum + each(contender), 0);
    const roundsLeft = this.#options.rounds - Math.floor(this.#turns / this.#contenders.length);
    return roundsLeft * round - done;
  }
}
