import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { quoteForShell } from '../../base/shell-quote.ts';
import { codeBlock } from '../support/code-block.ts';
import { eventually } from '../support/eventually.ts';
import { boxPaths, run, startDaemon } from './box.ts';

/** A host in a box that boots systemd, and has Node, npm and MySQL in /usr/local. */
export class SystemdHost {
  readonly name: string;
  readonly address: string;
  #container: ChildProcess | null = null;

  constructor(name: string, address: string) {
    this.name = name;
    this.address = address;
  }

  /** The host sees the directory `shared` as /srv. */
  async boot(shared: string, { hasMysql = true } = {}): Promise<void> {
    const npm = join(realpathSync(await run(['which', 'npm'])), '../..');
    const mounts = [
      `${npm}:/usr/local/lib/npm`,
      `${boxPaths.npmCache}:/var/cache/npm`,
      `${process.execPath}:/usr/local/bin/node`,
      ...(hasMysql ? [`${boxPaths.mysql}:/usr/local/mysql`] : []),
      `${shared}:/srv`,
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

  /** Runs a script as the node's user, in its directory. */
  asNodeUser(script: string): Promise<string> {
    return this.shell(`cd /var/lib/binraft; sudo -u binraft -H sh -ec ${quoteForShell(script)}`);
  }

  /** A box has no registry, so npm gets a filled cache. */
  async installNpm(): Promise<void> {
    await this.shell(`
      ln -s ../lib/npm/bin/npm-cli.js /usr/local/bin/npm
      cp -r /var/cache/npm /root/.npm
      printf 'offline=true\\nignore-scripts=true\\n' > /root/.npmrc`);
  }

  /** Installs a package from /srv, and creates the node's user. */
  async install(version: string): Promise<void> {
    await this.installNpm();
    await this.shell(`
      sudo npm install --global --prefix /usr/local /srv/binraft-${version}.tgz
      useradd --system --home-dir /var/lib/binraft --create-home binraft`);
  }

  async enableUnit(): Promise<void> {
    await this.shell(codeBlock('operating/service.md', 'systemctl enable'));
  }

  journal(): Promise<string> {
    return this.shell('journalctl --unit=binraft --output=cat');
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
