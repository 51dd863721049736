import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { quoteForShell } from '../../base/shell-quote.ts';
import { packageVersion } from '../../node/version.ts';
import { codeBlock } from '../support/code-block.ts';
import { eventually } from '../support/eventually.ts';
import { boxPaths, run, startDaemon } from './box.ts';

/** A host in a box that boots systemd, and may have Node, npm and MySQL in /usr/local. */
export class SystemdHost {
  readonly name: string;
  readonly address: string;
  #container: ChildProcess | null = null;

  constructor(name: string, address: string) {
    this.name = name;
    this.address = address;
  }

  /** The host sees the directory `shared` as /srv. A bare host has nothing in /usr/local. */
  async boot(shared: string, { isBare = false } = {}): Promise<void> {
    const npm = join(realpathSync(await run(['which', 'npm'])), '../..');
    const programs = [
      `${npm}:/usr/local/lib/npm`,
      `${boxPaths.npmCache}:/var/cache/npm`,
      `${process.execPath}:/usr/local/bin/node`,
      `${boxPaths.mysql}:/usr/local/mysql`,
    ];
    const mounts = [...(isBare ? [] : programs), `${shared}:/srv`];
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

  /** Runs the block of a page of the manual that has this text, as root in /srv. */
  follow(page: string, text: string): Promise<string> {
    return this.shell(`cd /srv\n${codeBlock(`operating/${page}`, text)}`);
  }

  /** Installs an npm package from /srv. A box has no registry, so npm gets a filled cache. */
  async installWithNpm(version: string): Promise<void> {
    const install = codeBlock('operating/install.md', 'npm install');
    await this.shell(`
      ln -s ../lib/npm/bin/npm-cli.js /usr/local/bin/npm
      cp -r /var/cache/npm /root/.npm
      printf 'offline=true\\nignore-scripts=true\\n' > /root/.npmrc
      cd /srv
      ${install.replace(packageVersion, version)}`);
  }

  async enableUnit(): Promise<void> {
    await this.follow('service.md', 'systemctl enable');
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
