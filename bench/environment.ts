import type { Clock } from '../base/clock.ts';
import type { MySqlInstallation } from '../mysql-bridge/server/mysql-server.ts';
import type { Sample } from './core/sample.ts';
import type { Settings } from './core/settings.ts';
import type { BenchPorts } from './ports.ts';
import type { Tools } from './tools.ts';

/** The programs, disk and ports that all contenders share. */
export interface Environment {
  readonly clock: Clock;
  /** The one MySQL that all servers of all contenders run. */
  readonly installation: MySqlInstallation;
  /** A command prefix that makes a child process die with this one. */
  readonly launcher: readonly string[];
  readonly tools: Tools;
  readonly ports: BenchPorts;
  /** An initialised data directory, copied by contenders that do not create their own. */
  readonly templateData: string;
}

/** One run of one contender, in a directory that is removed afterwards. */
export interface Turn extends Environment {
  readonly round: number;
  readonly directory: string;
  /** Aborts at Ctrl-C, and when the turn takes too long. */
  readonly signal: AbortSignal;
  record(sample: Sample): void;
  /**
   * Records the primary's global variables. The report shows those that differ between contenders.
   */
  settings(settings: Settings): void;
  /** Adds a remark to the results. Repeated remarks appear once. */
  note(text: string): void;
  /** Sets the current activity in the progress line. */
  doing(text: string): void;
}
