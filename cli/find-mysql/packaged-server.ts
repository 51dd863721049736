import { readFile, realpath } from 'node:fs/promises';
import { scaledDeadline } from '../../base/deadline.ts';
import { pathExists } from '../../mysql-bridge/server/machine.ts';
import { runProgram } from '../../mysql-bridge/server/process/run-program.ts';

// What the packages of distributions add to a mysqld: file capabilities and AppArmor profiles.

const timeoutMs = scaledDeadline(20_000);
/** The ABI of each architecture fixes this path. */
const loaders: Readonly<Record<string, string>> = {
  x64: '/lib64/ld-linux-x86-64.so.2',
  arm64: '/lib/ld-linux-aarch64.so.1',
};

/**
 * The command that runs a server without its file capabilities, such as the `cap_sys_nice` of
 * Fedora and RHEL. With them, mysqld would outlive its node, hide its files in /proc, and ignore
 * the library for client addresses. A program that the dynamic loader starts does not get them.
 */
export async function unprivilegedCommand(path: string): Promise<readonly string[]> {
  const loader = loaders[process.arch];
  if (loader === undefined || (await runsUnprivileged([path]))) return [path];
  // The loader would also take the program out of its profile, which is for the operator to decide.
  if ((await confinementOf(path)) !== null) return [path];
  const loaded = [loader, await realpath(path).catch(() => path)];
  return (await runsUnprivileged(loaded)) ? loaded : [path];
}

/** The loader ignores this variable in a program that has gained privileges (ld.so(8)). */
async function runsUnprivileged(command: readonly string[]): Promise<boolean> {
  const environment = { LD_SHOW_AUXV: '1' };
  const { status, stdout } = await runProgram([...command, '--version'], {
    timeoutMs,
    environment,
  });
  return status === 0 && /^AT_SECURE:\s+0$/m.test(stdout);
}

/**
 * Returns why the operating system may keep this program out of our directories, or null.
 * Ubuntu's AppArmor profile matches it by path, and lets it write only to /var/lib/mysql.
 */
export async function confinementOf(path: string): Promise<string | null> {
  const profile = '/etc/apparmor.d/usr.sbin.mysqld';
  const program = await realpath(path).catch(() => path);
  if (program !== '/usr/sbin/mysqld' || !(await pathExists(profile))) return null;
  const enabled = await readFile('/sys/module/apparmor/parameters/enabled', 'utf8').catch(() => '');
  const isDisabled = await pathExists('/etc/apparmor.d/disable/usr.sbin.mysqld');
  if (enabled.trim() !== 'Y' || isDisabled) return null;
  return `the AppArmor profile ${profile} confines it to its own data directory`;
}

/** Package updates keep the local file. */
export const confinementAdvice =
  "Allow the node's directories in /etc/apparmor.d/local/usr.sbin.mysqld, as docs/operating/install.md shows";
