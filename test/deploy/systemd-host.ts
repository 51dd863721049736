import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { eventually } from '../support/eventually.ts';
import { boxPaths, run, startDaemon } from './box.ts';

/** A host in a box that boots systemd, and has Node, MySQL and the package in /usr/local. */
export class SystemdHost {
  readonly name: string;
  readonly address: string;
  #container: ChildProcess | null = null;

  constructor(name: string, address: string) {
    this.name = name;
    this.address = address;
  }

  /** The host sees the directory `shared` as /mnt. */
  async boot(shared: string): Promise<void> {
    const mounts = [
      `${boxPaths.installed}/lib:/usr/local/lib`,
      `${process.execPath}:/usr/local/bin/node`,
      `${boxPaths.mysql}:/usr/local/mysql`,
      `${shared}:/mnt`,
    ];
    const command = [
      ...['unshare', '--mount', '--propagation=slave', join(import.meta.dirname, 'boot-host.sh')],
      ...[this.name, this.address, boxPaths.debianRoot],
      ...mounts.map((mount) => `--bind-ro=${mount}`),
    ];
    this.#container = startDaemon(command, this.name);
    await eventually(() => this.shell('systemctl is-active basic.target'), `${this.name} is up`);
  }

  /** Runs a script as root, and returns its output. */
  async shell(script: string): Promise<string> {
    const enter = ['nsenter', '--all', `--target=${await this.#initPid()}`];
    const path = 'PATH=/usr/local/bin:/usr/sbin:/usr/bin';
    return await run([...enter, 'env', '-i', path, 'sh', '-ec', script]);
  }

  /** A property of the unit. */
  show(property: string): Promise<string> {
    return this.shell(`systemctl show --value --property=${property} binraft`);
  }

  /** The host falls silent, and all its processes die. Its disk loses nothing. */
  async crash(): Promise<void> {
    await run(['ip', 'link', 'set', this.name, 'down']);
    process.kill(await this.#initPid(), 'SIGKILL');
    if (this.#container === null) return;
    this.#container.ref();
    await once(this.#container, 'exit');
  }

  async #initPid(): Promise<number> {
    return Number(await run(['pgrep', `--parent=${this.#container?.pid}`, '--exact', 'systemd']));
  }
}
