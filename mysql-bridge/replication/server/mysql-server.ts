import type { Condemnation } from '../role/core/role-types.ts';
import type { SnapshotCopy } from '../snapshot/snapshot-files.ts';
import type { ProcessActivity } from './activity-meter.ts';

/** A MySQL server program found on this machine, or fetched for the user. */
export interface MySqlInstallation {
  /** `9.7.4`; at least 8.0.26. */
  readonly version: string;
  readonly origin: 'option' | 'path' | 'fetched';
  /**
   * What to execute, arguments that belong to the program included (a foreign tree runs through its
   * own loader).
   */
  readonly mysqldCommand: readonly string[];
  /** Options this tree always needs, such as its plug-in and message folders. */
  readonly mysqldOptions: readonly string[];
  /** The `mysql` client of the same tree or machine, ready to execute; null when there is none. */
  readonly mysqlCommand: readonly string[] | null;
  /** `mysqlbinlog`, likewise. */
  readonly mysqlbinlogCommand: readonly string[] | null;
}

/**
 * The account the sidecar itself uses on its own server; it exists on every node and is never
 * replicated.
 */
export interface InternalAccount {
  readonly user: string;
  readonly password: string;
  /** What it may still have on data that is there: it is then given the one above. */
  readonly formerPassword?: string | null;
}

/** Why no mysqld may ever run again on what is in the data folder, and when that was found. */
export interface CondemnedMark extends Condemnation {
  readonly atMs: number;
}

export type MySqlServerState = 'stopped' | 'starting' | 'running';

/** What a server process is doing, and what it has done since that phase began. */
export interface ServerActivity extends ProcessActivity {
  /** `recovering` is a start after a crash or a kill. */
  readonly phase: 'starting' | 'recovering' | 'running' | 'stopping';
}

/** Why a server process is gone. `wanted` is true when `kill` or `stop` asked for it. */
export interface MySqlExit {
  readonly status: number | null;
  readonly signal: string | null;
  readonly wanted: boolean;
  /**
   * It had begun to end before anybody here wanted it to, as by a crash that is noticed by its
   * connections first.
   */
  readonly isSudden?: boolean;
  /** The last lines of its error log that explain it, newest last; at most 20. */
  readonly lastErrors: readonly string[];
}

/**
 * One mysqld, a child process of this node. It knows nothing of Raft and never restarts by itself:
 * the role machine decides, because the log decides, then the database starts
 * (docs/internals/mysql-facts.md).
 */
export interface MySqlServer {
  readonly state: MySqlServerState;
  readonly pid: number | null;
  /** Null while no process runs, and once it was killed. A simulated server has none. */
  readonly activity?: ServerActivity | null;
  /** A value that changes while the process works. See `ProgressDeadline`. */
  readonly progress?: number | null;
  /** The unix socket of ordinary connections of the sidecar. */
  readonly socketPath: string;
  /** Loopback port that the proxy's sessions use. */
  readonly port: number;
  /** Loopback port of the reserved connections (`admin_port`). */
  readonly adminPort: number;
  /** Folder of data files, binlog included. */
  readonly dataDirectory: string;
  /**
   * Kills a mysqld left behind by an earlier sidecar, then creates the data folder if there is
   * none. Idempotent.
   */
  prepare(): Promise<void>;
  /**
   * Starts read-only (`super_read_only`, replication not started, semisync source on, event
   * scheduler off) and settles when it accepts connections and its settings were checked. Rejects
   * with FatalError MYSQL_SETTING_UNSAFE, or OperationalError MYSQL_START_FAILED with the log's
   * last errors, or MYSQL_SERVER_CONDEMNED before anything is started.
   */
  start(): Promise<void>;
  /**
   * SIGKILL; settles when the process is reaped and its socket and lock files are gone. Fine on a
   * stopped server.
   */
  kill(): Promise<void>;
  /**
   * A clean shutdown, allowed only when no commit can be waiting for an acknowledgement. It takes
   * as long as it needs. The server is killed when it has made no progress for `deadlineMs`.
   */
  stop(options: { readonly deadlineMs: number }): Promise<void>;
  /**
   * Puts a mark into the data folder: no mysqld is started on it again. On disk when it settles,
   * its name too, and it goes where the data goes, so that only `rebuild` gets rid of it. Fine at
   * any time; the later of two condemnations replaces the first.
   */
  condemn(mark: CondemnedMark): Promise<void>;
  /**
   * What the mark in the data folder says; null when there is none. A damaged mark condemns like a
   * whole one.
   */
  condemnedMark(): Promise<CondemnedMark | null>;
  /**
   * In words, why commits cannot end: the disk under the data folder is full, hangs for longer than
   * this, or refuses writes. Null when it takes them. Never rejects; one that hangs is not asked
   * twice at a time.
   */
  diskFault(timeoutMs: number): Promise<string | null>;
  /** What is free on the disk under the data folder. */
  freeBytes(): Promise<number>;
  /** In words, why `rebuild` would not find room; null when it would. */
  rebuildFault(): Promise<string | null>;
  /**
   * Moves the data folder aside and creates a fresh one, for everything in the log to be applied
   * to. Of all that was moved aside the best copy is kept. Only while stopped. With a snapshot,
   * the fresh one begins from it; rejects with RAFT_SNAPSHOT_DAMAGED, and leaves no data folder.
   */
  rebuild(from?: SnapshotCopy | null): Promise<void>;
  /**
   * Remembers what the log holds while a server is rebuilt from it, as a GTID set. On disk when
   * it settles.
   */
  noteReplay(gtids: string): Promise<void>;
  /**
   * What was noted last, and whether the present data has had all of it; null when nothing was.
   * Rejects when the note cannot be read.
   */
  replay(): Promise<{ readonly gtids: string; readonly isComplete: boolean } | null>;
  /**
   * Says in the data folder that it has had all that was noted: from now on it is worth keeping.
   */
  markComplete(): Promise<void>;
  /** Calls back when the process is gone, its error log is read, and its socket is removed. */
  onExit(listener: (exit: MySqlExit) => void): () => void;
  /**
   * Calls back once, before `onExit`, when the process is known to end by a signal or with an error
   * status that nobody here asked for.
   */
  onCrash(listener: () => void): () => void;
  /**
   * While this is on, `onCrash` does not wait until the kernel has freed the server's memory, which
   * takes longer the larger the buffer pool is. It costs a poll, so it is for primaries.
   */
  watchForCrash(isOn: boolean): void;
}
