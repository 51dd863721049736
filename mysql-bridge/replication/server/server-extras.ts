import { FatalError } from '../../../base/fatal.ts';
import { isAtLeast, type MySqlVersion } from './mysql-version.ts';

/** What a server loads besides what it must have. */
export interface ServerExtras {
  /** Names of plugins, which are those of their files without the ending. */
  readonly plugins: readonly string[];
  readonly components: readonly string[];
}

/**
 * What MySQL ships, does the same wherever it is loaded, and keeps nothing that the log does not
 * carry. All of it may be asked for in the settings of a node; docs/concepts/replica-consistency.md
 * says what for.
 */
const allowedPlugins: readonly string[] = ['ddl_rewriter', 'mysql_no_login'];
export const allowedComponents: readonly string[] = [
  'component_classic_hashing',
  'component_query_attributes',
];
const maximum = 100;

/**
 * What is asked for by `plugin_load_add`, `NAME=FILE;FILE;…`, and what all servers have from the
 * start.
 */
export function serverExtras(asked: string, version: MySqlVersion): ServerExtras {
  const names = asked
    .split(/[;,]/)
    .map((part) => part.replace(/^[^=]*=/, '').trim())
    .filter((part) => part !== '')
    .map((part) => part.replace(/^file:\/\//, '').replace(/\.so$/, ''));
  const unknown = names.find((name) => !allowed.includes(name));
  if (unknown !== undefined || names.length > maximum) {
    throw new FatalError(
      'MYSQL_SETTING_UNSAFE',
      `option plugin_load_add = ${asked} is not safe here; allowed: ${allowed.join(', ')}`,
    );
  }
  const wanted = new Set(['mysql_no_login', ...hashing(version), ...names]);
  return {
    plugins: allowedPlugins.filter((name) => wanted.has(name)),
    components: allowedComponents.filter((name) => wanted.has(name)),
  };
}

const allowed: readonly string[] = [...allowedPlugins, ...allowedComponents];

/** MD5(), SHA() and SHA1() are no part of the server since 9.6, and applications use them. */
function hashing(version: MySqlVersion): readonly string[] {
  return isAtLeast(version, '9.6.0') ? ['component_classic_hashing'] : [];
}
