import { execFileSync } from 'node:child_process';

/**
 * Runs a program in an isolated network namespace with these addresses, and returns its output.
 * Needs no root.
 */
export function runInOwnNetwork(program: string, addresses: readonly string[]): string {
  const user = process.getuid?.() === 0 ? [] : ['--map-root-user'];
  const added = addresses.map((address) => `ip addr add ${address} dev lo`);
  const script = ['ip link set lo up', ...added, 'exec "$0" "$1"'].join(' && ');
  return execFileSync(
    'unshare',
    [...user, '--net', 'sh', '-c', script, process.execPath, program],
    {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'inherit'],
    },
  );
}
