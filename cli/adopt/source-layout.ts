import { basename, dirname, resolve } from 'node:path';
import { isSwitchedOn, plainName } from '../../mysql-bridge/server/options/option-names.ts';
import type { MySqlOptions } from '../restore/restore-options.ts';

// A server may keep files on other disks, and only its options say where. A node keeps all of them
// in one directory. Pure.

/** Where the files of a server are. All paths are absolute. */
export interface SourceLayout {
  readonly root: string;
  /** The files of the system tablespace, in their order. */
  readonly systemFiles: readonly string[];
  /** The directories that may have undo tablespaces, besides the data directory. */
  readonly undoDirectories: readonly string[];
  readonly redoDirectory: string;
  readonly binlogDirectory: string;
  /** Null if no option names it. */
  readonly binlogIndex: string | null;
}

const layoutNames: readonly string[] = [
  'innodb_data_home_dir',
  'innodb_directories',
  'innodb_log_group_home_dir',
  'innodb_undo_directory',
  'log_bin',
  'log_bin_index',
];

export function layoutOf(root: string, settings: ReadonlyMap<string, string>): SourceLayout {
  const at = (name: string, ...rest: readonly string[]): string =>
    resolve(root, settings.get(name) ?? '', ...rest);
  const files = (settings.get('innodb_data_file_path') ?? 'ibdata1').replaceAll(/:[^;]*/g, '');
  const further = (settings.get('innodb_directories') ?? '').split(';');
  const binlog = settings.get('log_bin') ?? '';
  const index = settings.get('log_bin_index') ?? (isSwitchedOn(binlog) ? null : binlog);
  return {
    root,
    systemFiles: files.split(';').map((file) => at('innodb_data_home_dir', file)),
    undoDirectories: [
      at('innodb_undo_directory'),
      at('innodb_data_home_dir'),
      ...further.map((directory) => resolve(root, directory)),
    ],
    redoDirectory: at('innodb_log_group_home_dir'),
    binlogDirectory: resolve(root, dirname(binlog)),
    binlogIndex: index && resolve(root, index.replace(/(?:\.[^./]*)?$/, '.index')),
  };
}

/** The same settings for a server that has all files in its data directory. */
export function inOneDirectory(settings: Iterable<readonly [string, string]>): MySqlOptions {
  const kept = [...settings].filter(([name]) => !layoutNames.includes(plainName(name)));
  const namesOnly = (files: string): string => files.replaceAll(/[^;]+/g, (file) => basename(file));
  return Object.fromEntries(
    kept.map(([name, value]) => [
      name,
      plainName(name) === 'innodb_data_file_path' ? namesOnly(value) : value,
    ]),
  );
}
