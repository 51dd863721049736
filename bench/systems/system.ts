import type { Turn } from '../environment.ts';
import { BenchError } from '../errors.ts';
import { type Query, readGlobals, type SqlEndpoint, withSql } from '../sql.ts';

/** `forwarded`: a follower's read-write port. `follower reads`: all followers' read-only ports. */
export type RouteName = 'forwarded' | 'follower reads';

/** Where a load enters, and the processes of the host whose MySQL runs it. */
export interface Route {
  readonly endpoints: readonly [SqlEndpoint, ...SqlEndpoint[]];
  readonly hostPids: readonly number[];
  readonly serverPids: readonly number[];
}

/** Servers that together take a load: one MySQL, a group of them, or a cluster of this project. */
export interface RunningSystem extends AsyncDisposable {
  /** The targets of the load. Threads are assigned to them round-robin. */
  readonly endpoints: readonly [SqlEndpoint, ...SqlEndpoint[]];
  /** The server on which tables are created, and whose GTIDs the followers must reach. */
  readonly primary: SqlEndpoint;
  readonly followers: readonly SqlEndpoint[];
  /** The processes that would run on the primary's host: first its server, then any proxy. */
  readonly leaderPids: readonly number[];
  /** For binraft only: the other ways into the cluster. */
  readonly routes?: Readonly<Record<RouteName, Route>>;
  /** For binraft only: the node processes, without their MySQL servers. */
  readonly nodePids?: readonly number[];
  /** Writes the files that sysbench needs for TLS. Only systems with a TLS load need this. */
  writeClientFiles?(directory: string): Promise<void>;
  /** Rejects with BENCH_MISCONFIGURED if the system does not run in its intended configuration. */
  check(): Promise<void>;
}

export type StartSystem = (turn: Turn) => Promise<RunningSystem>;

/**
 * Every peer's primary needs these, so that an acknowledged commit is durable in both the binlog
 * and InnoDB.
 */
export const durableSettings: Readonly<Record<string, string>> = {
  sync_binlog: '1',
  innodb_flush_log_at_trx_commit: '1',
  innodb_doublewrite: 'ON',
};

/** Rejects with BENCH_MISCONFIGURED, and names each variable that has an unexpected value. */
export async function requireGlobals(
  who: string,
  query: Query,
  kind: 'VARIABLES' | 'STATUS',
  wanted: Readonly<Record<string, string>>,
): Promise<void> {
  const actual = await readGlobals(query, kind, Object.keys(wanted));
  const faults = Object.entries(wanted)
    .filter(([name, value]) => actual.get(name) !== value)
    .map(([name, value]) => `${name} is ${actual.get(name) ?? 'not there'}, not ${value}`);
  if (faults.length === 0) return;
  throw new BenchError('BENCH_MISCONFIGURED', `${who}: ${faults.join('; ')}`);
}

/** Whether all followers have applied, within `waitMs`, what the primary has now. */
export async function awaitFollowers(
  { clock }: Turn,
  system: RunningSystem,
  waitMs: number,
): Promise<boolean> {
  const executed = await withSql(system.primary, clock, async (query) => {
    const [row] = await query('SELECT @@GLOBAL.gtid_executed AS executed');
    return String(row?.['executed']).replaceAll(/\s/g, '');
  });
  const sql = `SELECT WAIT_FOR_EXECUTED_GTID_SET('${executed}', ${waitMs / 1000}) AS is_late`;
  const answers = await Promise.all(
    system.followers.map((follower) =>
      withSql(follower, clock, (query) => query(sql, waitMs + 5000)),
    ),
  );
  return answers.every(([row]) => String(row?.['is_late']) === '0');
}
