import { existsSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { scaledDeadline } from '../../../base/deadline.ts';
import { FatalError } from '../../../base/fatal.ts';
import { runProgram } from '../process/run-program.ts';

const plugin = 'semisync_source.so';
const askTimeoutMs = scaledDeadline(20_000);

/** Each option, a file in its directory, and where installations have that directory. */
const directories = [
  ['plugin-dir', plugin, ['lib/plugin', 'lib/mysql/plugin', 'lib64/mysql/plugin']],
  ['lc-messages-dir', 'english/errmsg.sys', ['share/mysql', 'share']],
  ['character-sets-dir', 'Index.xml', ['share/mysql/charsets', 'share/charsets']],
] as const;

/**
 * The options that lead a relocated mysqld to its plugins and messages; none if its built-in paths
 * are right. Rejects with FatalError MYSQL_NOT_FOUND if it has no semisync plugin.
 */
export async function pluginOptions(mysqld: string): Promise<readonly string[]> {
  const command = [mysqld, '--no-defaults', `--plugin-load-add=${plugin}`, '--verbose', '--help'];
  const { stdout, status } = await runProgram(command, { timeoutMs: askTimeoutMs });
  const [, builtIn] = /^plugin-dir +(.+)$/m.exec(stdout) ?? [];
  if (status !== 0 || builtIn === undefined || stdout.includes('rpl-semi-sync-source-enabled'))
    return [];
  const base = join(realpathSync(mysqld), '../..');
  const options = directories.flatMap(([option, file, subdirectories]) => {
    const found = subdirectories.find((subdirectory) => existsSync(join(base, subdirectory, file)));
    return found === undefined ? [] : [`--${option}=${join(base, found)}`];
  });
  if (options.some((option) => option.startsWith('--plugin-dir='))) return options;
  throw new FatalError(
    'MYSQL_NOT_FOUND',
    `${mysqld} cannot load the plugin ${plugin} from ${builtIn}; install the package with its plugins, or name another server with --mysqld or mysql.mysqld`,
  );
}
