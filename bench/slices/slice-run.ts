import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { countOf } from '../../base/distribution.ts';
import { SeededRandom } from '../../base/random.ts';
import { shuffled } from '../../cli/fault-test/nemesis/topology.ts';
import type { SliceContender } from '../comparisons/comparison.ts';
import { loopback } from '../core/profiles.ts';
import { idleMeasure, type TurnSample } from '../core/sample.ts';
import type { Settings } from '../core/settings.ts';
import { type Slice, sampleOfSlices } from '../core/slice-sample.ts';
import { isSteady } from '../core/steady-rate.ts';
import type { Turn } from '../environment.ts';
import { failureText } from '../errors.ts';
import { benchPorts } from '../ports.ts';
import type { ComparisonResult, RunOptions } from '../runner.ts';
import { removeDirectory } from '../work-directory.ts';
import { isSlowed, type Load, measureOf, warmUpLoadsOf } from './loads.ts';
import { countProcessorTime, countStolenTime } from './processors.ts';
import { type SlicedLoad, WarmSystem } from './warm-system.ts';

const sliceMs = 500;
const warmUpSlices = 16;
const warmUpPassesMax = 4;
const idleSliceMs = 2000;
const idleSlicesPerRound = 3;
const stolenShareMax = 0.05;

/** A contender whose system runs. */
interface Entrant extends SliceContender {
  readonly system: WarmSystem;
}

/**
 * Keeps the systems of all contenders running, and gives each its load in short slices of shuffled
 * order. A machine's speed drifts within seconds, so only neighbouring slices can be compared.
 */
export class SliceRun {
  readonly #contenders: readonly SliceContender[];
  readonly #options: RunOptions;
  readonly #entrants: Entrant[] = [];
  readonly #random = new SeededRandom(1);
  readonly #samples: TurnSample[] = [];
  readonly #settings = new Map<string, Settings>();
  readonly #notes = new Set<string>();
  readonly #failures = new Map<string, string>();
  readonly #shown = new Set<string>();
  readonly #beganMs: number;
  #round = 1;

  constructor(contenders: readonly SliceContender[], options: RunOptions) {
    this.#contenders = contenders;
    this.#options = options;
    this.#beganMs = options.environment.clock.monotonicMs();
  }

  /** A contender that fails counts for nothing, and the others go on. Rejects only when aborted. */
  async run(): Promise<ComparisonResult> {
    await using systems = new AsyncDisposableStack();
    const sharing = Map.groupBy(this.#contenders, ({ slices }) => slices.start);
    for (const [slot, contenders] of [...sharing.values()].entries())
      await this.#start(contenders, slot, systems);
    await this.#warmUp();
    const loads = this.#entrants.flatMap(({ slices }) => slices.loads);
    for (const load of new Map(loads.map((each) => [titleOf(each), each])).values())
      await this.#measure(load);
    await this.#measureIdle();
    // A source that fell back to asynchronous replication in between measured something else.
    for (const entrant of this.#entrants)
      await this.#attempt(entrant, 'check', () => entrant.system.running.check());
    return {
      samples: this.#contenders
        .filter(({ name }) => !this.#failures.has(name))
        .flatMap(({ name }) => this.#samples.filter(({ contender }) => contender === name)),
      settings: this.#settings,
      notes: [...this.#notes],
      failures: [...this.#failures.values()],
    };
  }

  /** Starts the one system of these contenders. */
  async #start(
    contenders: readonly SliceContender[],
    slot: number,
    owner: AsyncDisposableStack,
  ): Promise<void> {
    let starting: Promise<WarmSystem> | undefined;
    const needs = { isSlowed: contenders.some(({ slices }) => slices.loads.some(isSlowed)) };
    const start = async (first: SliceContender): Promise<WarmSystem> => {
      const turn = this.#turnOf(first, slot);
      await mkdir(turn.directory, { recursive: true, mode: 0o700 });
      owner.defer(() => removeDirectory(turn.directory));
      return await WarmSystem.start(turn, { ...needs, start: first.slices.start }, owner);
    };
    for (const contender of contenders) {
      await this.#attempt(contender, 'start', async () => {
        starting ??= start(contender);
        this.#entrants.push({ ...contender, system: await starting });
      });
    }
  }

  #turnOf(contender: SliceContender, slot: number): Turn {
    const { environment, signal, workDirectory } = this.#options;
    const { name } = contender;
    return {
      ...environment,
      ports: benchPorts(environment.ports.binraftBase, slot),
      round: 1,
      directory: join(workDirectory, name),
      signal,
      record: (sample) => this.#samples.push({ ...sample, contender: name, round: this.#round }),
      settings: (values) => this.#settings.set(name, values),
      note: (text) => this.#notes.add(`${name}: ${text}`),
      doing: (text) => this.#show(contender, text),
    };
  }

  /**
   * Production servers have run for weeks, while a new node has yet to compile its code. The
   * systems alternate here too, because one that had waited longer would begin colder. The test
   * that is measured first comes last.
   */
  async #warmUp(): Promise<void> {
    const loads = warmUpLoadsOf(this.#entrants.flatMap(({ slices }) => slices.loads));
    for (const [measure, load] of [...loads].reverse()) {
      await using opened = new AsyncDisposableStack();
      const entrants = this.#entrants.filter((entrant) => warmUpsOf(entrant).has(measure));
      let rising = await this.#open(entrants, load, 'warm up', opened);
      for (let pass = 0; pass < warmUpPassesMax && rising.size > 0; pass += 1)
        rising = await this.#warmUpPass(rising);
      for (const { name } of rising.keys())
        this.#notes.add(`${name}: the rate of ${measure} was still rising after the warm-up`);
    }
  }

  /** Returns the sessions whose rate still rises. */
  async #warmUpPass(
    sessions: ReadonlyMap<Entrant, SlicedLoad>,
  ): Promise<ReadonlyMap<Entrant, SlicedLoad>> {
    const arms = [...sessions].map(([entrant, open]) => ({ entrant, open, rates: [] as number[] }));
    for (let slice = 0; slice < warmUpSlices; slice += 1) {
      for (const { entrant, open, rates } of shuffled(arms, this.#random)) {
        const ms = (entrant.slices.warmUpSeconds * 1000) / warmUpsOf(entrant).size / warmUpSlices;
        await this.#attempt(entrant, 'warm up', async () => {
          const { latenciesMs, seconds } = await open.slice(ms);
          rates.push(countOf(latenciesMs) / seconds);
        });
      }
    }
    const rising = arms.filter(({ rates }) => rates.length === warmUpSlices && !isSteady(rates));
    return new Map(rising.map(({ entrant, open }) => [entrant, open]));
  }

  async #open(
    entrants: readonly Entrant[],
    load: Load,
    doing: string,
    owner: AsyncDisposableStack,
  ): Promise<ReadonlyMap<Entrant, SlicedLoad>> {
    const sessions = new Map<Entrant, SlicedLoad>();
    for (const entrant of entrants) {
      await this.#attempt(entrant, doing, async () => {
        await entrant.system.slowdown?.imitate(load.profile ?? loopback);
        const open = owner.use(await entrant.system.open(load, entrant.slices));
        // New sessions fill their caches first.
        await open.slice(sliceMs);
        sessions.set(entrant, open);
      });
    }
    return sessions;
  }

  async #measure(load: Load): Promise<void> {
    const title = titleOf(load);
    await using opened = new AsyncDisposableStack();
    const entrants = this.#entrants.filter(({ slices }) =>
      slices.loads.map(titleOf).includes(title),
    );
    const sessions = await this.#open(entrants, load, title, opened);
    const stolenShare = countStolenTime();
    for (let round = 1; round <= this.#options.rounds; round += 1) {
      this.#round = round;
      await this.#measureRound(load, sessions);
    }
    if (stolenShare() > stolenShareMax)
      this.#notes.add(`${title}: the hypervisor took processor time, so trust only the overhead`);
  }

  async #measureRound(load: Load, sessions: ReadonlyMap<Entrant, SlicedLoad>): Promise<void> {
    const arms = [...sessions].map(([entrant, open]) => ({ entrant, open, slices: [] as Slice[] }));
    const seconds = Math.max(...arms.map(({ entrant }) => entrant.slices.seconds));
    for (let doneMs = 0; doneMs < seconds * 1000; doneMs += sliceMs) {
      for (const { entrant, open, slices } of shuffled(arms, this.#random))
        await this.#attempt(entrant, titleOf(load), async () =>
          slices.push(await open.slice(sliceMs)),
        );
    }
    for (const { entrant, slices } of arms)
      await this.#attempt(entrant, titleOf(load), () => this.#record(entrant, load, slices));
  }

  async #record({ name, system }: Entrant, load: Load, slices: readonly Slice[]): Promise<void> {
    const { profile = loopback, threads } = load;
    const sample = sampleOfSlices(slices);
    await system.slowdown?.requireEffect(
      profile,
      Math.floor(countOf(sample.distribution) / threads),
    );
    this.#samples.push({
      measure: measureOf(load),
      x: threads,
      ...sample,
      metrics: { ...sample.metrics, ...system.memory },
      contender: name,
      round: this.#round,
    });
  }

  /** Idle systems hardly disturb each other, so all are measured at once. */
  async #measureIdle(): Promise<void> {
    const { environment, rounds, signal } = this.#options;
    const entrants = this.#entrants.filter(({ slices }) => slices.measuresIdle === true);
    for (let round = 1; round <= rounds && entrants.length > 0; round += 1) {
      const arms = entrants.map((entrant) => ({ ...entrant, percents: [] as number[] }));
      for (let slice = 0; slice < idleSlicesPerRound; slice += 1) {
        const timeOf = countProcessorTime(entrants.flatMap(({ system }) => system.pids));
        await environment.clock.delay(idleSliceMs, { signal });
        for (const { system, percents } of arms)
          percents.push(timeOf(system.pids) / idleSliceMs / 10);
      }
      for (const { name: contender, percents } of arms) {
        const metrics = {
          cpuPercent: percents.reduce((sum, each) => sum + each) / percents.length,
        };
        const slices = percents.map((cpuPercent) => ({ cpuPercent }));
        this.#samples.push({
          measure: idleMeasure,
          x: 0,
          metrics,
          distribution: [],
          slices,
          contender,
          round,
        });
      }
    }
  }

  async #attempt(
    contender: SliceContender,
    doing: string,
    work: () => Promise<unknown>,
  ): Promise<void> {
    const { name } = contender;
    this.#options.signal.throwIfAborted();
    if (this.#failures.has(name)) return;
    this.#show(contender, doing);
    try {
      await work();
    } catch (thrown) {
      this.#options.signal.throwIfAborted();
      this.#failures.set(name, `round ${this.#round}, ${name}: ${failureText(thrown)}`);
    }
  }

  #show({ name: contender }: SliceContender, doing: string): void {
    const { environment, rounds } = this.#options;
    // Slices alternate too fast to be read, and would flood a log.
    const step = `${this.#round} ${contender} ${doing}`;
    if (this.#shown.has(step)) return;
    this.#shown.add(step);
    const planned =
      rounds * this.#contenders.reduce((sum, { turnSeconds }) => sum + turnSeconds, 0);
    const passed = (environment.clock.monotonicMs() - this.#beganMs) / 1000;
    const share = Math.min(0.99, passed / planned);
    this.#options.onProgress({
      round: this.#round,
      contender,
      doing,
      share,
      secondsLeft: planned - passed,
    });
  }
}

function warmUpsOf({ slices }: Entrant): ReadonlyMap<string, Load> {
  return warmUpLoadsOf(slices.loads);
}

function titleOf(load: Load): string {
  return `${measureOf(load).replace('oltp_', '')} (${load.threads})`;
}
