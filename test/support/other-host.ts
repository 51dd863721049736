import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';

export interface OtherHost extends Disposable {
  /** The command prefix that runs a program on the other host. */
  readonly launcher: readonly string[];
}

/**
 * Creates a second host in a network namespace, for a program that `own-network.ts` has started.
 * `own` and `other` are the addresses of the two hosts, such as 10.77.0.1/24.
 */
export async function makeOtherHost(own: string, other: string): Promise<OtherHost> {
  const holder = spawn('unshare', ['--net', 'sh', '-c', 'echo made && exec cat'], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  await once(holder.stdout, 'data');
  const launcher = ['nsenter', '--target', String(holder.pid), '--net'];
  const run = (words: string): void => {
    const [program = '', ...args] = words.split(' ');
    execFileSync(program, args, { stdio: 'inherit' });
  };
  run(`ip link add here type veth peer name there netns ${holder.pid}`);
  run(`ip addr add ${own} dev here`);
  run('ip link set here up');
  const there = launcher.join(' ');
  run(`${there} ip addr add ${other} dev there`);
  run(`${there} ip link set there up`);
  return { launcher, [Symbol.dispose]: () => void holder.kill('SIGKILL') };
}
