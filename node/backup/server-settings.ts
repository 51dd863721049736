import type { BackupIdentity, RecordedSettings } from './manifests.ts';

// Which MySQL series and server options the cluster ran with, by log index. A replica computes
// generated columns and executes DDL itself, so a restore needs the same settings. Pure.

export type ServerSettings = Omit<RecordedSettings, 'firstIndex'>;

type SettingsHistory = BackupIdentity['serverSettings'];

/** `9.7` for `9.7.4`. */
export function seriesOf(mysqlVersion: string): string {
  return mysqlVersion.split('.').slice(0, 2).join('.');
}

/** The history with `seen` in effect from `firstIndex` on; null when nothing changes. */
export function withSettings(
  history: SettingsHistory,
  seen: ServerSettings,
  firstIndex: number,
): SettingsHistory | null {
  const newest = history.at(-1);
  const isSame =
    newest?.mysqlSeries === seen.mysqlSeries && optionsText(newest) === optionsText(seen);
  if (isSame) return null;
  return [...history.filter((one) => one.firstIndex < firstIndex), { ...seen, firstIndex }];
}

/** The settings at a log index; the oldest known for an index before those. Null: none recorded. */
export function settingsAt(history: SettingsHistory, index: number): RecordedSettings | null {
  return history.findLast(({ firstIndex }) => firstIndex <= index) ?? history[0] ?? null;
}

/** `a=1, b=2`, sorted by name. */
export function optionsText({ options }: Pick<ServerSettings, 'options'>): string {
  const pairs = Object.entries(options).map(([name, value]) => `${name}=${value}`);
  return pairs.toSorted().join(', ') || "MySQL's defaults";
}
