import type { RoleState } from './role-types.ts';

/**
 * The state of mysqld in each role. A `ready` server serves clients, or will as soon as a transfer
 * has ended.
 */
const serverIn: Readonly<Record<RoleState['kind'], 'none' | 'starting' | 'changing' | 'ready'>> = {
  undecided: 'none',
  cutting: 'none',
  'backing-off': 'none',
  starting: 'starting',
  joining: 'changing',
  replica: 'ready',
  'catching-up': 'changing',
  'taking-over': 'changing',
  primary: 'ready',
  quiescing: 'ready',
  'handing-over': 'ready',
  resuming: 'ready',
  fencing: 'none',
  condemning: 'none',
  rebuilding: 'none',
};
/** Other nodes report their role as text. An unknown role from another version counts as down. */
const servers: ReadonlyMap<string, string> = new Map(Object.entries(serverIn));

/** Does a mysqld run, or is one being started? */
export function hasServer(role: string): boolean {
  return (servers.get(role) ?? 'none') !== 'none';
}

/** Does a mysqld run that answers, and could take over, at once or once it is caught up? */
export function isServerUp(role: string): boolean {
  return hasServer(role) && servers.get(role) !== 'starting';
}

export function isServerReady(role: string): boolean {
  return servers.get(role) === 'ready';
}

/** Why a server process is gone. `wanted` is true when `kill` or `stop` asked for it. */
export interface MySqlExit {
  readonly status: number | null;
  readonly signal: string | null;
  readonly wanted: boolean;
  /**
   * The process was already exiting when it was told to, as when a crash first shows as a lost
   * connection.
   */
  readonly isSudden?: boolean;
  /** The last lines of its error log that explain it, newest last; at most 20. */
  readonly lastErrors: readonly string[];
  /** The end of that log, with any crash report. It may hold users' data, so never show it. */
  readonly logTail?: string;
}
