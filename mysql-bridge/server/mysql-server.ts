import type { MySqlExit } from '../replication/role/core/role-servers.ts';
import type { RebuildCause } from '../replication/role/core/role-types.ts';
import type { SnapshotCopy } from './copy/snapshot-files.ts';
import type { ProcessActivity } from './process/activity-meter.ts';

export type { MySqlExit };

/** A MySQL server program found on this machine, or fetched for the user. */
export interface MySqlInstallation {
  /** `9.7.4`; at least 8.0.26. */
  readonly version: string;
  readonly origin: 'option' | 'path' | 'fetched';
  /** The command that runs mysqld. A build for another distribution runs through its own loader. */
  readonly mysqldCommand: readonly string[];
  /**
   * The options that this installation always needs, such as its plugin and message directories.
   */
  readonly mysqldOptions: readonly string[];
  /** The `mysql` client of the same tree or machine, ready to execute; null when there is none. */
  readonly mysqlCommand: readonly string[] | null;
  /** `mysqlbinlog`, likewise. */
  readonly mysqlbinlogCommand: readonly string[] | null;
}

/**
 * The account that the node uses on its own server. It exists on every node, and is never
 * replicated.
 */
export interface InternalAccount {
  readonly user: string;
  readonly password: string;
  /** An earlier password that existing data may still have. It is then replaced with `password`. */
  readonly formerPassword?: string | null;
}

/** Why no mysqld may run on the data directory, and when that was found. */
export interface RebuildMark extends RebuildCause {
  readonly atMs: number;
  /** The server last served as the primary. A mark of version 0.3.0 lacks this. */
  readonly wasPrimary?: boolean;
  /** The transactions of the log that the data holds, once `binraft repair --keep` knows them. */
  readonly heldGtids?: string;
}

export type MySqlServerState = 'stopped' | 'starting' | 'running';

/** What a server process is doing, and what it has done since that phase began. */
export interface ServerActivity extends ProcessActivity {
  /** `recovering` is a start after a crash or a kill. */
  readonly phase: 'starting' | 'recovering' | 'running' | 'stopping';
}

/**
 * One mysqld, a child process of this node. It knows nothing of Raft, and never restarts by itself.
 * The role machine starts it only after the log has decided its binlog tail
 * (docs/internals/mysql-facts.md).
 */
export interface MySqlServer {
  readonly state: MySqlServerState;
  readonly pid: number | null;
  /** Null while no process runs, and once it was killed. A simulated server has none. */
  readonly activity?: ServerActivity | null;
  /** A value that changes while the process works. See `ProgressDeadline`. */
  readonly progress?: number | null;
  /** The Unix socket for the node's ordinary connections. */
  readonly socketPath: string;
  /** Loopback port that the proxy's sessions use. */
  readonly port: number;
  /** Loopback port of the reserved connections (`admin_port`). */
  readonly adminPort: number;
  /** The directory with the data files and the binlog. */
  readonly dataDirectory: string;
  /**
   * Kills a mysqld that an earlier node process left behind, and creates the data directory if
   * needed. Idempotent.
   */
  prepare(): Promise<void>;
  /**
   * Starts read-only (`super_read_only`, replication not started, semisync source on, event
   * scheduler off) and settles when it accepts connections and its settings were checked. Rejects
   * with FatalError MYSQL_SETTING_UNSAFE, or OperationalError MYSQL_START_FAILED with the log's
   * last errors, or MYSQL_SERVER_CONDEMNED before anything is started. Only an operator's command
   * may set `ignoresMark`.
   */
  start(options?: { readonly ignoresMark: boolean }): Promise<void>;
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
   * Durably marks the data directory for rebuild, so that no mysqld starts on it again. The mark
   * moves with the data. May be called at any time; a later mark replaces an earlier one.
   */
  markForRebuild(mark: RebuildMark): Promise<void>;
  /** Durable when it settles. */
  removeRebuildMark(): Promise<void>;
  /** Returns the rebuild mark, or null if there is none. A damaged mark counts too. */
  rebuildMark(): Promise<RebuildMark | null>;
  /**
   * Returns a message if the disk of the data directory is full, refuses writes, or hangs for
   * `timeoutMs`, and null otherwise. Never rejects.
   */
  diskFault(timeoutMs: number): Promise<ServerDiskFault | null>;
  /** The free space on the disk of the data directory. */
  freeBytes(): Promise<number>;
  /** Returns why there is not enough free space for `rebuild`, or null if there is. */
  rebuildFault(): Promise<string | null>;
  /**
   * Moves the data directory of a stopped server aside, and creates a new one, empty or from a
   * snapshot. The best of the old directories is kept. If the snapshot is damaged, it rejects with
   * RAFT_SNAPSHOT_DAMAGED and leaves no data directory.
   */
  rebuild(from?: SnapshotCopy | null): Promise<void>;
  /** Durably records the GTID set that the log holds at the start of a rebuild. */
  recordReplay(gtids: string): Promise<void>;
  /**
   * Returns the recorded set, and whether the data has caught up with it; null if there is no
   * record. Rejects if the record is unreadable.
   */
  replay(): Promise<{ readonly gtids: string; readonly isComplete: boolean } | null>;
  /** Records that the rebuilt data has caught up, so that a later rebuild keeps it. */
  markComplete(): Promise<void>;
  /** Calls back when the process is gone, its error log is read, and its socket is removed. */
  onExit(listener: (exit: MySqlExit) => void): () => void;
  /**
   * Calls back once, before `onExit`, when the process is known to end by a signal or with an error
   * status that nobody here asked for.
   */
  onCrash(listener: () => void): () => void;
  /** After a crash, the connection that the server's report blames; null if it names none. */
  crashedConnection?(): Promise<number | null>;
  /**
   * While this is on, `onCrash` does not wait until the kernel has freed the server's memory, which
   * takes longer the larger the buffer pool is. It costs a poll, so it is for primaries.
   */
  watchForCrash(isOn: boolean): void;
}

/** Why the server's disk takes no write. */
export interface ServerDiskFault {
  readonly kind: 'full' | 'failing';
  readonly text: string;
}
