import {
  backgroundTasks,
  type TaskName,
  type TaskRate,
  type TaskSignal,
} from './background-tasks.ts';
import type { Clock } from './clock.ts';
import { type CheckReporting, RepeatedCheck } from './failing-checks.ts';
import { endOnAssertion } from './fatal.ts';

// Runs the tasks of `background-tasks.ts`. A task costs a node mostly the cold caches of its
// wake-up, so all tasks of one clock count their periods from one moment, and run together.

/** The default tick of Raft, for which a node wakes up anyway. Every period is a multiple of it. */
export const beatMs = 25;

export interface TaskWork {
  /** Only a task with a `subject` in the table may fail. It is then repeated without resting. */
  readonly run: () => Promise<void> | void;
  /** Whether there is a reason not to rest. It is asked in each period, so it must be cheap. */
  readonly isUrgent?: () => boolean;
  /** Otherwise the first run is at the end of the current period. */
  readonly startsNow?: boolean;
  readonly onFailure?: (thrown: unknown) => void;
}

export interface ScheduledTask {
  /** Takes effect before it returns, and settles when a run in progress has ended. */
  stop(): Promise<void>;
}

export interface TaskContext extends CheckReporting {
  readonly clock: Clock;
}

/** Repeats `work` at the rate of the named task. Two runs of one task never overlap. */
export function schedule(context: TaskContext, name: TaskName, work: TaskWork): ScheduledTask {
  const scheduler = schedulerOf(context.clock);
  const task = new Task(scheduler, backgroundTasks[name], work, context);
  if (work.startsNow) task.consider(scheduler.nowMs());
  return task;
}

/** The tasks that wake on `signal` run in the next beat, but not twice in one period. */
export function announce(clock: Clock, signal: TaskSignal): void {
  for (const task of schedulerOf(clock).tasks) task.receive(signal);
}

const schedulers = new WeakMap<Clock, Scheduler>();

/** All parts of a node have the same clock, and so the same scheduler. */
function schedulerOf(clock: Clock): Scheduler {
  const scheduler = schedulers.getOrInsertComputed(clock, () => new Scheduler(clock));
  return scheduler;
}

class Scheduler {
  readonly tasks = new Set<Task>();
  readonly #clock: Clock;
  #originMs = 0;
  #stopBeats: () => void = () => undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The time since the first task was added. Periods end at its multiples. */
  nowMs(): number {
    return this.#clock.monotonicMs() - this.#originMs;
  }

  add(task: Task): void {
    if (this.tasks.add(task).size > 1) return;
    this.#originMs = this.#clock.monotonicMs();
    this.#stopBeats = this.#clock.every(beatMs, () => {
      const nowMs = this.nowMs();
      for (const each of this.tasks) if (nowMs >= each.dueMs) each.consider(nowMs);
    });
  }

  remove(task: Task): void {
    if (this.tasks.delete(task) && this.tasks.size === 0) this.#stopBeats();
  }
}

class Task implements ScheduledTask {
  /** When the task is considered next. Infinite while it runs. */
  dueMs: number;
  readonly #scheduler: Scheduler;
  readonly #rate: TaskRate;
  readonly #work: TaskWork;
  readonly #check: RepeatedCheck | null;
  #restsUntilMs = 0;
  #begunMs = Number.NEGATIVE_INFINITY;
  #running: Promise<void> | null = null;

  constructor(scheduler: Scheduler, rate: TaskRate, work: TaskWork, context: TaskContext) {
    const { everyMs, restMs = everyMs, subject } = rate;
    this.#scheduler = scheduler;
    this.#rate = rate;
    this.#work = work;
    this.#check = subject === undefined ? null : new RepeatedCheck(subject, restMs, context);
    scheduler.add(this);
    this.dueMs = endOfPeriod(scheduler.nowMs(), everyMs);
  }

  consider(nowMs: number): void {
    if (nowMs >= this.#restsUntilMs || this.#work.isUrgent?.()) this.#run(nowMs);
    else this.dueMs = endOfPeriod(nowMs, this.#rate.everyMs);
  }

  receive(signal: TaskSignal): void {
    if (!this.#rate.wakesOn?.includes(signal)) return;
    this.#restsUntilMs = 0;
    if (Number.isFinite(this.dueMs))
      this.dueMs = Math.min(this.dueMs, this.#begunMs + this.#rate.everyMs);
  }

  async stop(): Promise<void> {
    this.#scheduler.remove(this);
    await this.#running;
  }

  #run(nowMs: number): void {
    const { everyMs, restMs = everyMs } = this.#rate;
    this.#begunMs = nowMs;
    this.#restsUntilMs = endOfPeriod(nowMs, restMs);
    this.dueMs = Number.POSITIVE_INFINITY;
    const running = this.#check === null ? this.#work.run() : this.#runChecked(this.#check);
    if (running === undefined) this.dueMs = endOfPeriod(nowMs, everyMs);
    else
      this.#running = running.then(() => {
        this.#running = null;
        this.dueMs = endOfPeriod(this.#scheduler.nowMs(), everyMs);
      });
  }

  async #runChecked(check: RepeatedCheck): Promise<void> {
    try {
      await check.run(async () => await this.#work.run());
    } catch (thrown) {
      endOnAssertion(thrown);
      this.#restsUntilMs = 0;
      this.#work.onFailure?.(thrown);
    }
  }
}

function endOfPeriod(nowMs: number, periodMs: number): number {
  return (Math.floor(nowMs / periodMs) + 1) * periodMs;
}
