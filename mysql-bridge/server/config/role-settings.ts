import { isSwitchedOn } from '../options/option-names.ts';
import { passwordAssignments } from './login-policy.ts';
import type { CheckedRole } from './required-settings.ts';

/**
 * A session on the primary may turn this off, and the binlog does not record that. An applier uses
 * the global value, and in strict mode it would stop permanently at a table that the primary
 * accepted. So it is off on replicas, and the user's option applies only to the primary.
 */
export const strictMode = 'innodb_strict_mode';

const redoSync = 'innodb_flush_log_at_trx_commit';
const binlogSync = 'sync_binlog';

/**
 * One statement that gives a server the settings of a role. `chosen` are the user's own options, by
 * their plain names.
 */
export function roleStatement(role: CheckedRole, chosen: ReadonlyMap<string, string>): string {
  const isPrimary = role === 'primary';
  const isStrict = isPrimary && isSwitchedOn(chosen.get(strictMode) ?? 'ON');
  // A user who sets one of the two options to 1 keeps that sync on the primary.
  const isSynced = (name: string): boolean => chosen.get(name) === '1';
  const settings = [
    `${redoSync} = ${isPrimary && isSynced(redoSync) ? 1 : 2}`,
    `${binlogSync} = ${isSynced(binlogSync) ? 1 : 0}`,
    `${strictMode} = ${isStrict ? 'ON' : 'OFF'}`,
    ...passwordAssignments(role, chosen),
  ];
  return `SET GLOBAL ${settings.join(', GLOBAL ')}`;
}

/**
 * A replica never runs events, so the user's option applies only while the server is the primary.
 */
export const eventScheduler = 'event_scheduler';

/**
 * The statement that starts or stops the event scheduler, unless the user's option keeps it off.
 */
export function schedulerStatement(isOn: boolean, chosen: ReadonlyMap<string, string>): string {
  const isWanted = isOn && isSwitchedOn(chosen.get(eventScheduler) ?? 'ON');
  return `SET GLOBAL ${eventScheduler} = ${isWanted ? 'ON' : 'OFF'}`;
}
