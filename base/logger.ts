import type { LogEvent } from './log-events.ts';

/** Fields of a log line; never a secret (HAZARDS S2). */
export type LogFields = Readonly<Record<string, unknown>>;

/** Writes a line for an event that `log-events.ts` lists under the level of the method. */
export interface Logger {
  debug(event: LogEvent<'debug'>, fields?: LogFields): void;
  info(event: LogEvent<'info'>, fields?: LogFields): void;
  warn(event: LogEvent<'warn'>, fields?: LogFields): void;
  error(event: LogEvent<'error'>, fields?: LogFields): void;
  /** A logger whose lines all carry these fields too. */
  child(fields: LogFields): Logger;
}

/** Logs nothing. It is for tests, and for components that run outside a node. */
export const silentLogger: Logger = {
  debug() {},
  info() {},
  warn() {},
  error() {},
  child(): Logger {
    return silentLogger;
  },
};
