import type { ClientErrorCode } from './client-error.ts';
import type { EndCause } from './session-types.ts';

/** The error for a session that ends with no write or transaction in progress. */
export const harmlessCodes: Readonly<Record<EndCause | 'server-lost', ClientErrorCode>> = {
  moved: 'PROXY_SESSION_MOVED',
  'idle-timeout': 'PROXY_IDLE_TIMEOUT',
  'login-timeout': 'PROXY_LOGIN_TIMEOUT',
  closing: 'PROXY_SHUTTING_DOWN',
  drill: 'PROXY_SESSION_LOST',
  'in-the-way': 'PROXY_READER_ENDED',
  'server-lost': 'PROXY_SESSION_LOST',
};

/**
 * The causes for which an idle session is closed without an error, as when a server restarts. Pools
 * then see a lost connection. They would mistake an unsolicited error for the response to their
 * health check.
 */
const quietCauses: ReadonlySet<EndCause | 'server-lost'> = new Set([
  'moved',
  'closing',
  'server-lost',
]);

/** The work in progress in a session that must end. */
export interface Stake {
  /**
   * `none`: no command, or a pool's health check. `not-started`: the server has not received the
   * whole command. `started`: the server may have executed it.
   */
  readonly command: 'none' | 'not-started' | 'started';
  readonly mayWrite: boolean;
  readonly inTransaction: boolean;
  /** The client is an application that has logged in, not another node. */
  readonly isQuiet: boolean;
}

/**
 * Returns the error that describes the outcome of the client's latest statement, or null to close
 * without one (HAZARDS C9, H16). A command that the server received completely may have been
 * executed, and may have committed. An incomplete command has no effect, and neither has a
 * transaction whose COMMIT was not sent.
 */
export function endingCode(cause: EndCause | 'server-lost', stake: Stake): ClientErrorCode | null {
  if (stake.command === 'started' && stake.mayWrite) return 'PROXY_OUTCOME_UNKNOWN';
  if (stake.inTransaction) return 'PROXY_TRANSACTION_ROLLED_BACK';
  if (stake.command === 'not-started') return 'PROXY_NOT_EXECUTED';
  const isIdle = stake.command === 'none';
  return isIdle && stake.isQuiet && quietCauses.has(cause) ? null : harmlessCodes[cause];
}
