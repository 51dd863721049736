import { parseDocument } from 'yaml';
import { replaceFileSync } from '../../base/durable-files.ts';
import { chosenOptions, plainName } from '../../mysql-bridge/server/options/option-names.ts';
import { isRefusedOption } from '../../mysql-bridge/server/options/user-options.ts';
import { BackupError } from '../../node/backup/errors.ts';
import { optionsText } from '../../node/backup/server-settings.ts';
import { readConfigText, readNodeConfig } from '../../node/config/config.ts';
import { recordedOptions } from '../../node/config/recorded-options.ts';
import { sharedOptions } from '../../node/config/shared-options.ts';

// The server options of a restored server: where they come from, and how a new cluster gets them.

export type MySqlOptions = Readonly<Record<string, string>>;

export interface OptionSources {
  /** The options that the cluster ran with; null when they are not known. */
  readonly known: MySqlOptions | null;
  /** Where `known` was looked for, such as "the backup". */
  readonly origin: string;
  /** The values of `--mysql-option`. These win. */
  readonly given: MySqlOptions;
}

/** Version 0.5.0 accepted, and recorded, some options that are refused now. No data needs them. */
export function mergedOptions({ known, given }: OptionSources): MySqlOptions {
  const usable = Object.entries(known ?? {}).filter((option) => !isRefusedOption(...option));
  return { ...optionsNotIn(given, Object.fromEntries(usable)), ...given };
}

/** The `options` for which `others` has no value, however it spells their names. */
export function optionsNotIn(
  others: Parameters<typeof chosenOptions>[0],
  options: MySqlOptions,
): MySqlOptions {
  const names = chosenOptions(others);
  return Object.fromEntries(
    Object.entries(options).filter(([name]) => !names.has(plainName(name))),
  );
}

/** Like `mergedOptions`, for a server of any series: it ignores a recorded option that it lacks. */
export function startOptions(sources: OptionSources): MySqlOptions {
  const merged = mergedOptions(sources);
  const needed = { ...sharedOptions(merged), ...sources.given };
  const others = Object.entries(optionsNotIn(needed, merged)).map(
    ([name, value]) => [name.replace(/^(?:loose_)?/, 'loose_'), value] as const,
  );
  return { ...Object.fromEntries(others), ...needed };
}

/** Says which options a restored server gets, and whether the cluster's are known. */
export function optionSourcesText(sources: OptionSources): string {
  const { known, origin, given } = sources;
  const origins = [
    ...(known === null ? [] : [origin]),
    ...(Object.keys(given).length === 0 ? [] : ['--mysql-option']),
  ];
  const used = `Server options: ${optionsText({ options: mergedOptions(sources) })}`;
  if (origins.length > 0) return `${used} (from ${origins.join(' and ')})`;
  return [
    used,
    `The cluster's server options are not recorded in ${origin}. If its node.yaml had`,
    'mysql.options such as div_precision_increment, give each as --mysql-option NAME=VALUE.',
    'Otherwise tables whose values depend on them are refused.',
  ].join('\n');
}

/**
 * The options for a new cluster: `sources`, and those that its `node.yaml` already has. Rejects
 * with RESTORE_REFUSED when the two disagree on a shared option. On any other, `node.yaml` wins
 * over the old cluster.
 */
export function withOptionsOf(configFile: string, sources: OptionSources): OptionSources {
  const configured = recordedOptions(readNodeConfig(configFile).mysql.options);
  const wanted = mergedOptions(sources);
  for (const [name, value] of Object.entries(sharedOptions(configured)))
    if (name in wanted && wanted[name] !== value)
      throw new BackupError(
        'RESTORE_REFUSED',
        `${configFile} sets ${name} to ${value}, but the data needs ${wanted[name]}: remove the option there, or give --mysql-option ${name}=${value}`,
      );
  if (Object.entries(configured).every(([name, value]) => wanted[name] === value)) return sources;
  const origin = sources.known === null ? configFile : `${sources.origin} and ${configFile}`;
  return { ...sources, origin, known: mergedOptions({ ...sources, given: configured }) };
}

/** Adds the options that a `node.yaml` lacks to its `mysql.options`, and keeps its comments. */
export function addOptionsTo(configFile: string, options: MySqlOptions): void {
  const missing = Object.entries(optionsNotIn(readNodeConfig(configFile).mysql.options, options));
  if (missing.length === 0) return;
  const document = parseDocument(readConfigText(configFile));
  for (const [name, value] of missing) document.setIn(['mysql', 'options', name], value);
  replaceFileSync(configFile, document.toString());
}

/** The options on which computed values depend, as text that can be compared. */
export function sharedText(options: MySqlOptions): string {
  return optionsText({ options: sharedOptions(options) });
}
