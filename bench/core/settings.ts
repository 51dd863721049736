import type { Table } from './report.ts';

/** Global variables of a server, by name. */
export type Settings = ReadonlyMap<string, string>;

/**
 * Matches the variables that hold a server's identity, addresses or state, which differ on every
 * server and are not settings. It also matches the `slave` aliases of `replica` variables.
 */
const identity =
  /^(gtid_(executed|purged)|.*uuid|.*port|.*socket|.*dir|.*(_basename|_index|_file|_error)|hostname|server_id|timestamp|.*slave.*|.*_address|ssl_(ca|cert|key))$/;

/**
 * Returns a row for each setting that all servers have, but with different values. Variables of a
 * plugin that only some servers load are left out.
 */
export function settingDifferences(
  servers: readonly { readonly name: string; readonly settings: Settings }[],
): Table {
  const names = new Set(servers.flatMap(({ settings }) => [...settings.keys()]));
  const rows = [...names]
    .filter((name) => !identity.test(name))
    .sort()
    .filter((name) => servers.every(({ settings }) => settings.has(name)))
    .map((name) => [name, ...servers.map(({ settings }) => settings.get(name) ?? '')])
    .filter(([, first, ...others]) => others.some((value) => value !== first));
  return { headers: ['setting', ...servers.map(({ name }) => name)], rows };
}
