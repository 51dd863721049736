import { assert } from '../../../base/assert.ts';
import { scaledDeadline } from '../../../base/deadline.ts';

/** The limits of the binlog port (S6, H31). */
export interface SourceLimits {
  /** Sessions that have logged in; a further one is answered with 1040. */
  readonly sessionsMax: number;
  readonly loginTimeoutMs: number;
  /** The maximum size of a packet before the login. */
  readonly loginBytesMax: number;
  /** The maximum size of a packet after the login. The largest is a GTID set with many gaps. */
  readonly commandBytesMax: number;
  /** How long a logged-in session may be idle without a dump. */
  readonly idleTimeoutMs: number;
  /**
   * How long a replica that is ahead of this node's knowledge of the log may wait for it to catch
   * up.
   */
  readonly unknownGtidWaitMs: number;
}

export const defaultSourceLimits: SourceLimits = {
  sessionsMax: 64,
  loginTimeoutMs: scaledDeadline(10_000),
  loginBytesMax: 64 * 1024,
  commandBytesMax: 4 * 1024 * 1024,
  idleTimeoutMs: 600_000,
  unknownGtidWaitMs: scaledDeadline(10_000),
};

export function checkSourceLimits(limits: SourceLimits): SourceLimits {
  assert(limits.sessionsMax >= 1, 'at least the node’s own server attaches');
  assert(limits.loginBytesMax <= limits.commandBytesMax, 'a log-in is not larger than a command');
  return Object.freeze({ ...limits });
}
