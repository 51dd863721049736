import { type Refusal, refuse } from './refusal.ts';
import { isHarmless, restrictedSetting, type SessionSetting } from './session-settings.ts';
import { assignedNames } from './setting-rules.ts';
import type { GuardContext, Statement } from './statement.ts';

/**
 * The restricted settings that the server has reported as changed. Such a change comes from dynamic
 * SQL, which the guard cannot see. The session may then run only the SET that undoes it.
 */
export class ReportedSettings {
  readonly #serverSettings: GuardContext['serverSettings'];
  readonly #changed = new Map<string, SessionSetting>();

  constructor(serverSettings: GuardContext['serverSettings']) {
    this.#serverSettings = serverSettings;
  }

  get isAnyChanged(): boolean {
    return this.#changed.size > 0;
  }

  report(name: string, value: string): void {
    const setting = restrictedSetting(name);
    if (setting === undefined) return;
    if (isHarmless(setting, value, this.#serverSettings)) this.#changed.delete(name);
    else this.#changed.set(name, setting);
  }

  clear(): void {
    this.#changed.clear();
  }

  /** Returns null if the statement may run. */
  refusal(statement: Statement): Refusal | null {
    const [setting] = this.#changed.values();
    if (setting === undefined) return null;
    const assigned = assignedNames(statement);
    if (assigned.some((name) => this.#changed.has(name))) return null;
    return refuse('PROXY_SETTING_REFUSED', {
      what: `a statement in a session that has changed ${setting.name}`,
      reason: setting.reason,
      instead: `run SET ${setting.name} = DEFAULT first`,
    });
  }
}
