import { currentName } from './definition-facts.ts';
import { mattersIfChosen, mattersIfLower, neverMatters } from './harmless-settings.ts';
import { isMissingMode, nearestCollation } from './other-dialects.ts';

// The data is equal after an import, but settings can give the same statement another result.

export interface SettingDifference {
  readonly name: string;
  readonly source: string;
  /** Undefined if the cluster's servers lack the variable. */
  readonly cluster: string | undefined;
}

export interface BothSettings {
  readonly source: ReadonlyMap<string, string>;
  readonly cluster: ReadonlyMap<string, string>;
  /** The variables that were set at the source, as far as it tells. */
  readonly chosen: ReadonlySet<string>;
}

/** What must be loaded for the variables with these prefixes. */
const providers = [
  ['validate_password.', 'component_validate_password'],
  ['connection_control_', 'connection_control'],
  ['component_connection_control.', 'component_connection_control'],
] as const;

export function settingDifferences({
  source,
  cluster,
  chosen,
}: BothSettings): readonly SettingDifference[] {
  const differences = [...source].map(([written, value]) => {
    // The plugin of older versions has the same variables as the component.
    const name = written.replace(/^validate_password_/, 'validate_password.');
    return inClusterTerms({ name, source: value, cluster: cluster.get(name) });
  });
  return differences.filter(({ name, source: theirs, cluster: ours }) => {
    if (theirs === ours || neverMatters.test(name)) return false;
    if (ours === undefined)
      return theirs !== '' && (chosen.has(name) || providerOf(name) !== undefined);
    if (mattersIfLower.test(name)) return Number(ours) < Number(theirs);
    return chosen.has(name) || !mattersIfChosen.test(name);
  });
}

function inClusterTerms(setting: SettingDifference): SettingDifference {
  const { name, source, cluster = '' } = setting;
  if (name === 'sql_mode')
    return {
      ...setting,
      source: source
        .split(',')
        .filter((mode) => !isMissingMode(mode))
        .join(),
    };
  if (/^(?:collation|character_set)_/.test(name))
    return { ...setting, source: currentName(nearestCollation(source)) };
  if (name !== 'optimizer_switch') return setting;
  // Only the flags that both versions have are compared.
  const opposite = (flag: string): string =>
    flag.replace(/=.*/, (state) => (state === '=on' ? '=off' : '=on'));
  const flags = source.split(',').filter((flag) => cluster.split(',').includes(opposite(flag)));
  return { name, source: flags.join(), cluster: flags.map(opposite).join() };
}

export function providerOf(name: string): string | undefined {
  return providers.find(([prefix]) => name.startsWith(prefix))?.[1];
}

/** The part of `node.yaml` that removes these differences; null if there are none. */
export function nodeSettings(differences: readonly SettingDifference[]): object | null {
  if (differences.length === 0) return null;
  const values = Object.fromEntries(
    differences.map(({ name, source }) => [
      name,
      /^\d{1,15}$/.test(source) ? Number(source) : source,
    ]),
  );
  const { innodb_buffer_pool_size: poolBytes, max_connections: sessions, ...others } = values;
  const absent = differences.filter(({ cluster }) => cluster === undefined);
  const loaded = [...new Set(absent.flatMap(({ name }) => providerOf(name) ?? []))].join(';');
  const options = { ...(loaded !== '' && { plugin_load_add: loaded }), ...others };
  const mysql = {
    ...(poolBytes !== undefined && { bufferPoolMiB: Math.ceil(Number(poolBytes) / 2 ** 20) }),
    ...(Object.keys(options).length > 0 && { options }),
  };
  return {
    ...(Object.keys(mysql).length > 0 && { mysql }),
    ...(sessions !== undefined && { proxy: { sessionsMax: Math.min(Number(sessions), 65_536) } }),
  };
}
