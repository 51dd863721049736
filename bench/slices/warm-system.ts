import { assert } from '../../base/assert.ts';
import { memoryOf } from '../../test/support/process-memory.ts';
import { descendantsOf } from '../../test/support/processes.ts';
import type { Sample } from '../core/sample.ts';
import type { Slice } from '../core/slice-sample.ts';
import type { Turn } from '../environment.ts';
import { Slowdown } from '../slowdown/slowdown.ts';
import { readSettings, withSql } from '../sql.ts';
import { prepareTables } from '../sysbench.ts';
import {
  awaitFollowers,
  type Route,
  type RunningSystem,
  type StartSystem,
} from '../systems/system.ts';
import { isReadOnly, type Load, type LoadPlan } from './loads.ts';
import { OpenLoad } from './open-load.ts';
import { countMainThreadTime, countProcessorTime, pin, processorsOf } from './processors.ts';

const database = 'sbtest';
/** If the followers need longer than this, that is reported and the next slice starts anyway. */
const catchUpMsMax = 10_000;

/** The open sessions of one load on one system. */
export interface SlicedLoad extends AsyncDisposable {
  slice(ms: number): Promise<Slice>;
}

/** A system with its tables, which keeps running while the other systems have their slices. */
export class WarmSystem {
  readonly running: RunningSystem;
  readonly slowdown: Slowdown | null;
  /** All its processes. */
  readonly pids: readonly number[];
  readonly #turn: Turn;

  private constructor(turn: Turn, parts: Pick<WarmSystem, 'pids' | 'running' | 'slowdown'>) {
    this.#turn = turn;
    this.running = parts.running;
    this.slowdown = parts.slowdown;
    this.pids = parts.pids;
  }

  /** No other process may be started meanwhile. The system ends with `owner`. */
  static async start(
    turn: Turn,
    { start, isSlowed }: { readonly start: StartSystem; readonly isSlowed: boolean },
    owner: AsyncDisposableStack,
  ): Promise<WarmSystem> {
    const others = descendantsOf(process.pid);
    const slowdown = isSlowed ? owner.use(await slowdownOf(turn)) : null;
    const launcher = [...turn.launcher, ...(slowdown?.launcher ?? [])];
    const running = owner.use(await start({ ...turn, launcher }));
    await running.check();
    await withSql(running.primary, turn.clock, async (query) => {
      turn.settings(await readSettings(query));
      await query(`CREATE DATABASE ${database}`);
    });
    await prepareTables(turn, { endpoints: [running.primary], database });
    await running.writeClientFiles?.(turn.directory);
    const pids = descendantsOf(process.pid).filter((pid) => !others.includes(pid));
    const system = new WarmSystem(turn, { running, slowdown, pids });
    await system.#catchUpMs();
    pin(pids, 'others');
    return system;
  }

  /** Resolves when all sessions have logged in. */
  async open(load: Load, plan: LoadPlan): Promise<SlicedLoad> {
    const route = this.#routeOf(load.isForwarded === true ? 'forwarded' : plan.route);
    const launcher = [...this.#turn.launcher, 'taskset', '--cpu-list', processorsOf('others')];
    const target = { endpoints: route.endpoints, database };
    await using opening = new AsyncDisposableStack();
    const sessions = opening.use(
      await OpenLoad.start({ ...this.#turn, launcher }, target, load, plan.sessionSql),
    );
    await sessions.run(0);
    opening.move();
    return {
      slice: async (ms) => {
        pin(route.hostPids, 'measured');
        const timeOf = countProcessorTime(this.pids);
        const mainTime = countMainThreadTime(this.running.nodePids ?? []);
        const report = await sessions.run(ms);
        const serverMicroseconds = timeOf(route.serverPids);
        const hostMicroseconds = timeOf(route.hostPids);
        const mainMicroseconds = mainTime();
        const catchUpMs = isReadOnly(load) ? null : await this.#catchUpMs();
        const allMicroseconds = timeOf(this.pids);
        pin(route.hostPids, 'others');
        const times = { serverMicroseconds, hostMicroseconds, allMicroseconds, mainMicroseconds };
        return { ...report, ...times, catchUpMs };
      },
      [Symbol.asyncDispose]: () => sessions[Symbol.asyncDispose](),
    };
  }

  /** The memory of the largest binraft node; nothing for other systems. */
  get memory(): Sample['metrics'] {
    const sizes = this.running.nodePids?.map((pid) => memoryOf(pid).privateMiB);
    return sizes === undefined ? {} : { memoryMiB: Math.max(...sizes) };
  }

  #routeOf(route: LoadPlan['route']): Route {
    const { endpoints, leaderPids, routes } = this.running;
    if (route === undefined)
      return { endpoints, hostPids: leaderPids, serverPids: leaderPids.slice(0, 1) };
    assert(routes !== undefined, `the system has the route ${route}`);
    return routes[route];
  }

  /** Returns null if the system has no followers. */
  async #catchUpMs(): Promise<number | null> {
    if (this.running.followers.length === 0) return null;
    const { clock } = this.#turn;
    const beganMs = clock.monotonicMs();
    if (!(await awaitFollowers(this.#turn, this.running, catchUpMsMax)))
      this.#turn.note(`followers were more than ${catchUpMsMax / 1000} s behind`);
    return clock.monotonicMs() - beganMs;
  }
}

function slowdownOf({ tools, directory, ports }: Turn): Promise<Slowdown> {
  const compiler = tools.find('cc').command;
  return Slowdown.prepare({ compiler, directory, ports: ports.betweenNodes });
}
