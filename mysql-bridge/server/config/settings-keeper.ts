import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf } from '../../../base/errors.ts';
import type { RestoredSettings } from '../../replication/role/core/server-trust.ts';
import type { SqlConnection } from '../connection/sql-connection.ts';
import { briefWait, readVariables, textOf } from '../control/server-facts.ts';
import type { MySqlVersion } from '../mysql-version.ts';
import { restoreInstruments } from './instruments.ts';
import { type CheckedRole, type RequiredSetting, requiredSettings } from './required-settings.ts';
import { eventScheduler } from './role-settings.ts';
import { restoreRowLimit } from './row-limit.ts';
import { checkSettings, formatFaults, type SettingFault } from './settings-check.ts';

export interface SettingsKeeperParts {
  /** A connection on which no change of role depends. */
  readonly checks: SqlConnection;
  /** The connection that changes the role. */
  readonly control: SqlConnection;
  readonly version: MySqlVersion;
  /** The user's own options, by their plain names. */
  readonly chosen: ReadonlyMap<string, string>;
  role(): CheckedRole | 'changing';
  killConnections(connectionIds: readonly number[]): Promise<void>;
}

const deadline = { timeoutMs: scaledDeadline(5_000) };
const readOnly = 'super_read_only';

const sessionsSql = `SELECT ${briefWait} PROCESSLIST_ID AS id FROM performance_schema.threads
  WHERE NAME IN ('thread/sql/one_connection', 'thread/sql/event_worker')
    AND PROCESSLIST_USER <> SUBSTRING_INDEX(CURRENT_USER(), '@', 1)`;
const sessionsWithOtherValueSql = `${sessionsSql} AND THREAD_ID IN (
  SELECT THREAD_ID FROM performance_schema.variables_by_thread
  WHERE VARIABLE_NAME = ? AND VARIABLE_VALUE <> ?)`;

/** Sets back the required settings that somebody has changed on a running server. */
export class SettingsKeeper {
  readonly #parts: SettingsKeeperParts;
  readonly #required: readonly RequiredSetting[];
  #unmeasured: ReadonlySet<number> = new Set();

  constructor(parts: SettingsKeeperParts) {
    this.#parts = parts;
    this.#required = requiredSettings(parts.version);
  }

  /** The sessions that were open while an instrument was off. Nothing shows what they hold. */
  get unmeasured(): ReadonlySet<number> {
    return this.#unmeasured;
  }

  /** During a change of role, the settings of either role are acceptable. */
  async faults(): Promise<readonly SettingFault[]> {
    const { checks, role, version } = this.#parts;
    const before = role();
    const names = this.#required.map(({ name }) => name);
    const variables = await readVariables(checks, deadline, names);
    const faultsAs = (checked: CheckedRole): readonly SettingFault[] =>
      checkSettings({ variables, role: checked, version, maySkipSyncs: true });
    if (before === role() && before !== 'changing') return faultsAs(before);
    const ofReplica = new Set(faultsAs('replica').map(({ name }) => name));
    return faultsAs('primary').filter(({ name }) => ofReplica.has(name));
  }

  /** Rejects only if the settings could not be read. */
  async restore(): Promise<RestoredSettings> {
    const restored: string[] = [];
    const unsafe: string[] = [];
    for (const fault of await this.faults()) {
      const text = formatFaults([fault]);
      const setting = this.#required.find(({ name }) => name === fault.name);
      if (setting === undefined || setting.remedy === 'restart') {
        unsafe.push(text);
        continue;
      }
      try {
        await this.#setBack(setting);
        restored.push(text);
      } catch (thrown) {
        unsafe.push(`${text}, and it could not be set back: ${messageOf(thrown)}`);
      }
    }
    return { restored, unsafe };
  }

  /** Sets all variables of semisync, on a connection that is free at once. */
  async restoreSemisync(connection: SqlConnection): Promise<void> {
    const assignments = this.#required
      .filter(({ name }) => name.startsWith('rpl_semi_sync_'))
      .map(({ name, configured }) => assignment(name, configured));
    await connection.query(`SET ${assignments.join(', ')}`, deadline);
  }

  /** Returns a message for each instrument or consumer that was off. */
  async restoreInstruments(): Promise<readonly string[]> {
    const { checks } = this.#parts;
    const names = await restoreInstruments(checks, deadline);
    if (names.length > 0) this.#unmeasured = new Set(await this.#sessions(sessionsSql, []));
    const ofRows = await restoreRowLimit(checks, this.#parts);
    return [...names, ...ofRows].map((name) => `performance_schema ${name} is off`);
  }

  async #setBack({ name, configured, unsynced, remedy }: RequiredSetting): Promise<void> {
    const { checks, chosen, killConnections } = this.#parts;
    if (name === readOnly || name === eventScheduler) return await this.#setForRole(name);
    const skipsSync = unsynced !== undefined && chosen.get(name) !== '1';
    await checks.query(`SET ${assignment(name, skipsSync ? unsynced : configured)}`, deadline);
    if (remedy === 'end-sessions')
      await killConnections(await this.#sessions(sessionsWithOtherValueSql, [name, configured]));
  }

  /** A change of role that begins later uses the same connection, and so has the last word. */
  async #setForRole(name: typeof readOnly | typeof eventScheduler): Promise<void> {
    const { control, role } = this.#parts;
    if (role() === 'replica')
      await control.query(`SET ${assignment(name, name === readOnly ? 'ON' : 'OFF')}`, deadline);
    else if (role() === 'primary' && name === readOnly)
      await control.query('SET GLOBAL read_only = OFF', deadline);
  }

  async #sessions(sql: string, values: readonly string[]): Promise<readonly number[]> {
    const rows = await this.#parts.checks.query(sql, { ...deadline, values });
    return rows.map((row) => Number(textOf(row, 'id')));
  }
}

/** Both arguments come from the table of required settings. */
function assignment(name: string, value: string): string {
  return `GLOBAL ${name} = ${/^\w+$/.test(value) ? value : `'${value}'`}`;
}
