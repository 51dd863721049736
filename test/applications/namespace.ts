import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { temporaryDirectory } from '../support/temporary-directory.ts';

// Debian's applications expect their files in /usr/share, /etc and /var. Overlay mounts put them
// there, and keep every change in memory. The shell stays as process 1 to collect orphans.
const script = `
  cd "$TMPDIR"
  mkdir changes
  mount -t tmpfs changes changes
  for place in usr/share usr/sbin etc var/lib var/log var/cache; do
    mkdir -p packages/$place changes/$place/upper changes/$place/work
    mount -t overlay overlay /$place \\
      -o lowerdir=packages/$place:/$place,upperdir=changes/$place/upper,workdir=changes/$place/work
  done
  echo 127.0.0.1 localhost > /etc/hosts
  ip link set lo up
  "$@" & wait $!`;

const namespaces = ['--net', '--mount', '--ipc', '--pid', '--mount-proc', '--kill-child'];
const marker = 'BINRAFT_TEST_NAMESPACE';

export const isInNamespace: boolean = process.env[marker] !== undefined;

/**
 * Runs a command where the packages are unpacked and the only network is a loopback. No process
 * or file outlives the command. Needs root, and returns the exit status.
 */
export async function runInNamespace(
  packageFiles: readonly string[],
  command: readonly string[],
): Promise<number> {
  using directory = temporaryDirectory();
  for (const file of packageFiles)
    execFileSync('dpkg-deb', ['--extract', file, join(directory.path, 'packages')]);
  const child = spawn('unshare', [...namespaces, 'sh', '-ec', script, 'sh', ...command], {
    stdio: 'inherit',
    env: { ...process.env, TMPDIR: directory.path, [marker]: '1' },
  });
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => child.kill('SIGKILL'));
  const [status] = await once(child, 'exit');
  return status ?? 1;
}
