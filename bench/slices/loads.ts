import { type LoginTest, loginTests } from '../core/login-plan.ts';
import { loopback, measureUnder, type Profile } from '../core/profiles.ts';
import type { Link, SysbenchTest } from '../sysbench.ts';
import type { RouteName, StartSystem } from '../systems/system.ts';

/** A test of sysbench, and the conditions under which it is measured. */
export interface Load {
  readonly test: SysbenchTest | LoginTest;
  readonly threads: number;
  /** Goes to a follower's read-write port, whatever the plan's route is. For binraft only. */
  readonly isForwarded?: boolean;
  /** Default: without TLS. */
  readonly link?: Link;
  /** Default: loopback. */
  readonly profile?: Profile;
  /** Default: the server's REPEATABLE READ. */
  readonly isolation?: 'READ COMMITTED';
}

/** What a contender runs in slices. */
export interface LoadPlan {
  /** Contenders with the same function share one system. */
  readonly start: StartSystem;
  readonly loads: readonly Load[];
  /** The measured time of each load in each round. */
  readonly seconds: number;
  /** Length of the load before anything is measured; all warm-up loads have equal shares. */
  readonly warmUpSeconds: number;
  /** Default: the endpoints of the system. */
  readonly route?: RouteName;
  /** Each session begins with this statement. */
  readonly sessionSql?: string;
  /** The system is also measured without any load. */
  readonly measuresIdle?: boolean;
}

/** Each test with each number of sessions. One session comes last, because it warms up least. */
export function loadsOf(
  tests: readonly SysbenchTest[],
  threadCounts: readonly number[],
  profile: Profile = loopback,
): readonly (Load & { readonly test: SysbenchTest })[] {
  const descending = threadCounts.toSorted((one, other) => other - one);
  return tests.flatMap((test) => descending.map((threads) => ({ test, threads, profile })));
}

/** The measure name of a load. */
export function measureOf(load: Load): string {
  const { test, link, isolation, isForwarded, profile = loopback } = load;
  const port = isForwarded === true ? " at a follower's port" : '';
  const level = isolation === undefined ? '' : ` under ${isolation}`;
  return measureUnder(`${test}${port}${level}${link === 'tls' ? ' with TLS' : ''}`, profile);
}

export function isLogin(test: Load['test']): boolean {
  return loginTests.some((each) => each === test);
}

export function isReadOnly({ test }: Load): boolean {
  return test === 'oltp_point_select' || isLogin(test);
}

/** More sessions would share their rounds, so that the code for a round would run less often. */
const warmUpThreads = 4;

/**
 * One load for each path through the code that these loads take, by its measure name. For a login,
 * the handshake of TLS is a path of its own.
 */
export function warmUpLoadsOf(loads: readonly Load[]): ReadonlyMap<string, Load> {
  const paths = loads.map(({ test, isForwarded = false, link = 'plain' }): Load => {
    return { test, threads: warmUpThreads, isForwarded, link: isLogin(test) ? link : 'plain' };
  });
  return new Map(paths.map((load) => [measureOf(load), load]));
}

export function isSlowed({ profile = loopback }: Load): boolean {
  return profile !== loopback;
}

/** About how long the servers take to start and to create the tables. */
const startSeconds = 8;

/** A contender's plan, and about its share of each round. */
export function inSlices(
  plan: LoadPlan,
  rounds: number,
): { readonly slices: LoadPlan; readonly turnSeconds: number } {
  const onceSeconds = startSeconds + plan.warmUpSeconds;
  return {
    slices: plan,
    turnSeconds: onceSeconds / rounds + plan.loads.length * plan.seconds * 1.4,
  };
}
