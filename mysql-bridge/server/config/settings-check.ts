import type { MySqlVersion } from '../mysql-version.ts';
import { type CheckedRole, requiredSettings } from './required-settings.ts';

/** One setting that is not what it must be. */
export interface SettingFault {
  readonly name: string;
  /** The server's value; null if it does not have the setting. */
  readonly value: string | null;
  readonly allowed: string;
}

/**
 * Returns the unsafe settings of a running server (H9, H10, H13). It runs at the start and then
 * every few seconds, because an administrator on the local socket can change them.
 */
export function checkSettings(facts: {
  /** SHOW GLOBAL VARIABLES. */
  readonly variables: ReadonlyMap<string, string>;
  readonly role: CheckedRole;
  readonly version: MySqlVersion;
  readonly maySkipSyncs?: boolean;
}): readonly SettingFault[] {
  return requiredSettings(facts.version).flatMap(({ name, isSafe, allowed, unsynced }) => {
    const value = facts.variables.get(name) ?? null;
    if (facts.maySkipSyncs === true && value === unsynced) return [];
    return value !== null && isSafe(value, facts.role) ? [] : [{ name, value, allowed }];
  });
}

/** The semisync status variables that can show commits that bypassed semisync. */
export interface SemisyncCounters {
  /** Whether the source waits at all: it turns itself OFF when a wait has timed out. */
  readonly isWaiting: boolean;
  /** The number of semisync replicas. A second one could send acks in place of the bridge. */
  readonly clients: number;
  /** Transactions released without an acknowledgement since the server started (`no_tx`). */
  readonly unacknowledged: number;
}

/** The counters, and the number of sessions that wait for an ack. */
export interface SemisyncStatus extends SemisyncCounters {
  readonly waitingSessions: number;
}

/**
 * Checks that semisync is on, that the bridge is its only replica, and that nothing has committed
 * without an ack since the start (G7, H9, H11).
 */
export function checkSemisync(status: SemisyncCounters): readonly SettingFault[] {
  const facts = [
    ['Rpl_semi_sync_source_status', status.isWaiting ? 'ON' : 'OFF', 'ON'],
    ['Rpl_semi_sync_source_clients', String(status.clients), '1'],
    ['Rpl_semi_sync_source_no_tx', String(status.unacknowledged), '0'],
  ] as const;
  return facts.flatMap(([name, value, allowed]) =>
    value === allowed ? [] : [{ name, value, allowed }],
  );
}

/**
 * Returns the faults by which InnoDB may have committed without an ack (H9, H10). A binlog cut
 * cannot undo such a commit, so the data cannot be trusted. Having no semisync replica is not such
 * a fault, because all commits then wait.
 */
export function checkBypass(status: SemisyncCounters, waitPoint: string): readonly SettingFault[] {
  const ofCounters = checkSemisync({ ...status, clients: Math.max(1, status.clients) });
  const name = 'rpl_semi_sync_source_wait_point';
  const allowed = 'AFTER_SYNC';
  return waitPoint === allowed ? ofCounters : [...ofCounters, { name, value: waitPoint, allowed }];
}

/** `binlog_format is STATEMENT, allowed: ROW; …` */
export function formatFaults(faults: readonly SettingFault[]): string {
  return faults
    .map(
      ({ name, value, allowed }) => `${name} is ${value ?? 'missing'}, allowed: ${allowed || "''"}`,
    )
    .join('; ');
}
