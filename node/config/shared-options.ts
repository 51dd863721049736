import { isLoginOption } from '../../mysql-bridge/server/config/login-policy.ts';
import { initialOptionNames } from '../../mysql-bridge/server/options/initial-options.ts';

/**
 * The `mysql.options` that affect how a server executes DDL or interprets replicated data. Nodes
 * with different values would diverge. Sizes, threads, timeouts and logs may differ.
 */
const shared = [
  // A server starts from another server's snapshot only if these are equal.
  ...initialOptionNames,
  'automatic_sp_privileges',
  'block_encryption_mode',
  'character_set_server',
  'collation_server',
  'default_week_format',
  'div_precision_increment',
  'innodb_default_row_format',
  'innodb_native_foreign_keys',
  'log_bin_trust_function_creators',
  'mandatory_roles',
  'max_sort_length',
  'ngram_token_size',
  'plugin_load',
  'plugin_load_add',
];
const sharedPrefixes = ['ft_', 'innodb_ft_'];
/** The full-text options that affect only memory, threads or diagnostics. */
const own: ReadonlySet<string> = new Set([
  'innodb_ft_aux_table',
  'innodb_ft_cache_size',
  'innodb_ft_enable_diag_print',
  'innodb_ft_num_word_optimize',
  'innodb_ft_result_cache_limit',
  'innodb_ft_sort_pll_degree',
  'innodb_ft_total_cache_size',
]);

/** Returns the options that must be equal on all nodes, under their canonical names. Pure. */
export function sharedOptions(
  options: Readonly<Record<string, string | number | boolean>>,
): Readonly<Record<string, string>> {
  const named = Object.entries(options).map(
    ([name, value]) => [nameOf(name), String(value)] as const,
  );
  const chosen = new Map(named);
  // Neither a failover nor a restore may weaken the login policy.
  return Object.fromEntries(
    named.filter(([name]) => isShared(name) || isLoginOption(name, chosen)).toSorted(),
  );
}

/** Normalizes a name. Option files accept any case, dashes, and the prefix `loose_`. */
function nameOf(text: string): string {
  return text
    .toLowerCase()
    .replaceAll('-', '_')
    .replace(/^loose_/, '');
}

function isShared(name: string): boolean {
  return (
    shared.includes(name) ||
    (sharedPrefixes.some((prefix) => name.startsWith(prefix)) && !own.has(name))
  );
}
