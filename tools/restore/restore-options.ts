import { parseDocument } from 'yaml';
import { BackupError } from '../../backup/errors.ts';
import { optionsText } from '../../backup/server-settings.ts';
import { replaceFileSync } from '../../base/durable-files.ts';
import { readConfigText, readNodeConfig } from '../../node/config/config.ts';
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

export function mergedOptions({ known, given }: OptionSources): MySqlOptions {
  return { ...known, ...given };
}

/** Says which options a restored server gets, and warns when the cluster's are not known. */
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
    `Warning: the cluster's server options are not recorded in ${origin}. If its node.yaml had`,
    'mysql.options such as div_precision_increment, give each as --mysql-option NAME=VALUE.',
    'Otherwise generated columns and table definitions can be restored with other values.',
  ].join('\n');
}

/**
 * The options for a new cluster: `sources`, and those that its `node.yaml` already has. Rejects
 * with RESTORE_REFUSED when the two disagree.
 */
export function withOptionsOf(configFile: string, sources: OptionSources): OptionSources {
  const configured = sharedOptions(readNodeConfig(configFile).mysql.options);
  const wanted = mergedOptions(sources);
  for (const [name, value] of Object.entries(configured))
    if (name in wanted && wanted[name] !== value)
      throw new BackupError(
        'RESTORE_REFUSED',
        `${configFile} sets ${name} to ${value}, but the data needs ${wanted[name]}: remove the option there, or give --mysql-option ${name}=${value}`,
      );
  if (Object.keys(configured).every((name) => name in wanted)) return sources;
  const origin = sources.known === null ? configFile : `${sources.origin} and ${configFile}`;
  return { ...sources, origin, known: { ...configured, ...sources.known } };
}

/** Adds the options that a `node.yaml` lacks to its `mysql.options`, and keeps its comments. */
export function addOptionsTo(configFile: string, options: MySqlOptions): void {
  const configured = sharedOptions(readNodeConfig(configFile).mysql.options);
  const missing = Object.entries(options).filter(([name]) => !(name in configured));
  if (missing.length === 0) return;
  const document = parseDocument(readConfigText(configFile));
  for (const [name, value] of missing) document.setIn(['mysql', 'options', name], value);
  replaceFileSync(configFile, document.toString());
}
