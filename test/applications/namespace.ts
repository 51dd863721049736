import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, symlinkSync } from 'node:fs';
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
 * Runs each command in a new namespace, where the packages are unpacked and the only network is a
 * loopback. No process or file outlives its command. Needs root, and says whether all succeeded.
 */
export async function runInNamespaces(
  packageFiles: readonly string[],
  commands: readonly (readonly string[])[],
): Promise<boolean> {
  using directory = temporaryDirectory();
  const packages = join(directory.path, 'packages');
  for (const file of packageFiles) execFileSync('dpkg-deb', ['--extract', file, packages]);
  const interruption = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => interruption.abort());
  let haveAllSucceeded = true;
  for (const command of commands) {
    if (interruption.signal.aborted) return false;
    const own = mkdtempSync(join(directory.path, 'run-'));
    symlinkSync(packages, join(own, 'packages'));
    const child = spawn('unshare', [...namespaces, 'sh', '-ec', script, 'sh', ...command], {
      stdio: 'inherit',
      env: { ...process.env, TMPDIR: own, [marker]: '1' },
    });
    interruption.signal.addEventListener('abort', () => child.kill('SIGKILL'));
    const [status] = await once(child, 'exit');
    haveAllSucceeded &&= status === 0;
  }
  return haveAllSucceeded;
}
