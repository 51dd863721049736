import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readlinkSync } from 'node:fs';
import { until } from './eventually.ts';
import { isDead, kill, lifeOf } from './processes.ts';

/**
 * Hosts with addresses of their own, on a network that leads nowhere else: a network namespace for
 * each, and one for the switch between them. They need no root.
 */
export class HostNetwork implements AsyncDisposable {
  readonly #switch: ChildProcess;
  readonly #hosts = new Map<string, ChildProcess>();

  private constructor(holder: ChildProcess) {
    this.#switch = holder;
  }

  /** `addresses` are IPv4 addresses in one /24 network. */
  static async make(addresses: readonly string[]): Promise<HostNetwork> {
    const user = isRoot() ? [] : ['--user', '--map-root-user'];
    const bridge = 'ip link add br0 type bridge && ip link set br0 up';
    const network = new HostNetwork(await keep(['unshare', ...user, '--net'], bridge));
    try {
      for (const address of addresses) await network.#add(address);
      return network;
    } catch (thrown) {
      await network[Symbol.asyncDispose]();
      throw thrown;
    }
  }

  /** The command prefix that runs a program on this host. */
  launcher(address: string): readonly string[] {
    return enter(this.#hosts.get(address));
  }

  async #add(address: string): Promise<void> {
    const host = await keep([...enter(this.#switch), 'unshare', '--net'], 'ip link set lo up');
    this.#hosts.set(address, host);
    const port = `port${this.#hosts.size}`;
    run(enter(this.#switch), [
      `ip link add ${port} type veth peer name eth0 netns ${host.pid}`,
      `ip link set ${port} master br0 up`,
    ]);
    run(enter(host), [`ip addr add ${address}/24 dev eth0`, 'ip link set eth0 up']);
  }

  /** Kills all processes of a host, as a power cut would. Its namespace remains. */
  async crash(address: string): Promise<void> {
    const holder = this.#hosts.get(address)?.pid ?? 0;
    const namespace = networkOf(holder);
    const isInside = (pid: number): boolean => pid !== holder && networkOf(pid) === namespace;
    const dying = namespace === null ? [] : allProcesses().filter(isInside).map(lifeOf);
    for (const { pid } of dying) kill(pid, 'SIGKILL');
    await until(() => dying.every(isDead), `nothing runs on ${address}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const address of this.#hosts.keys()) await this.crash(address);
    for (const holder of [...this.#hosts.values(), this.#switch]) holder.kill('SIGKILL');
  }
}

/** Returns null if the process has exited, or belongs to another user. */
function networkOf(pid: number): string | null {
  try {
    return readlinkSync(`/proc/${pid}/ns/net`);
  } catch {
    return null;
  }
}

function allProcesses(): readonly number[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(Number);
}

/** A process that holds a namespace for as long as this one lives. */
async function keep(launcher: readonly string[], setUp: string): Promise<ChildProcess> {
  const [program = '', ...args] = [...launcher, 'sh', '-c', `${setUp} && echo made && exec cat`];
  const holder = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  const ended = once(holder, 'exit').then(([status]) => {
    throw new Error(`no network namespace could be made: status ${status}`);
  });
  ended.catch(() => undefined);
  await Promise.race([once(holder.stdout, 'data'), ended]);
  return holder;
}

function enter(holder: ChildProcess | undefined): readonly string[] {
  const user = isRoot() ? [] : ['--user', '--preserve-credentials'];
  return ['nsenter', '--target', String(holder?.pid), '--net', ...user];
}

function run([program = '', ...args]: readonly string[], commands: readonly string[]): void {
  execFileSync(program, [...args, 'sh', '-ec', commands.join('\n')]);
}

function isRoot(): boolean {
  return process.getuid?.() === 0;
}
