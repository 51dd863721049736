import assert from 'node:assert/strict';
import type { SystemdHost } from './systemd-host.ts';

// Changes the package on a host whose node runs, as docs/operating/install.md describes.

/** Debian's rpm does not know the packages of dpkg, so it cannot check dependencies. */
const rpm = 'rpm --nodeps';
const rpmFile = '/srv/binraft-*.x86_64.rpm';

export async function changeToDeb(host: SystemdHost): Promise<void> {
  await withoutRestart(host, async () => {
    const printed = await host.shell('apt-get install -y /srv/binraft_*.deb 2>&1');
    assert.match(printed, /\/usr\/local\/bin\/binraft overrides.*binraft\.service overrides/s);
    await host.shell('apt-get purge -y binraft');
    await host.follow('install.md', 'apt-get install');
  });
  await leaveNpm(host);
}

export async function changeToRpm(host: SystemdHost): Promise<void> {
  await withoutRestart(host, () => host.shell(`${rpm} --install ${rpmFile}`));
  await leaveNpm(host);
  await withoutRestart(host, async () => {
    // The second upgrade would delete the node's copy, if it were not in use.
    for (const _ of [1, 2]) await host.shell(`${rpm} --reinstall ${rpmFile}`);
  });
  assert.match(await programOf(host), /^\/usr\/lib\/binraft\/running\/\w+\/[\w/]+$/);
  assert.equal(await host.show('UnitFileState'), 'enabled');
}

/** The user stays as it is. */
export async function changeToArchive(host: SystemdHost): Promise<void> {
  await host.follow('install.md', 'npm uninstall');
  await host.follow('install.md', 'tar -xf');
  await host.enableUnit();
  assert.match(await programOf(host), /^\/opt\/binraft-/);
}

export async function purgeDeb(host: SystemdHost): Promise<void> {
  await remove(host, 'apt-get purge -y binraft');
  await host.follow('install.md', 'apt-get install');
  await startAgain(host);
}

export async function removeRpm(host: SystemdHost): Promise<void> {
  await remove(host, `${rpm} --erase binraft`);
  await host.shell(`${rpm} --install ${rpmFile}`);
  await startAgain(host);
}

/** Asserts that the node's process is the same after `work`. */
export async function withoutRestart(
  host: SystemdHost,
  work: () => Promise<unknown>,
): Promise<void> {
  const pid = await host.show('MainPID');
  assert.notEqual(pid, '0');
  await work();
  assert.equal(await host.show('MainPID'), pid);
}

/** The path of the node's Node, followed by ` (deleted)` if that file is gone. */
export async function programOf(host: SystemdHost): Promise<string> {
  return await host.shell(`readlink /proc/${await host.show('MainPID')}/exe`);
}

async function leaveNpm(host: SystemdHost): Promise<void> {
  await host.follow('install.md', 'npm uninstall');
  await host.enableUnit();
  assert.match(await programOf(host), /^\/usr\/lib\/binraft\//);
  assert.equal(await host.shell('command -v binraft'), '/usr/bin/binraft');
}

async function remove(host: SystemdHost, command: string): Promise<void> {
  const identity = `id binraft; cd /var/lib/binraft
    cat node.yaml data/node.json; find data -name mysql.ibd -printf '%p %i\\n' | grep .`;
  const before = await host.shell(identity);
  await host.shell(command);
  assert.equal(await host.show('LoadState'), 'not-found');
  await host.shell('! pgrep --uid binraft');
  assert.equal(await host.shell('find /usr/bin /usr/lib /etc/systemd -name "binraft*"'), '');
  assert.equal(await host.shell(identity), before);
}

async function startAgain(host: SystemdHost): Promise<void> {
  assert.equal(await host.show('ActiveState'), 'inactive');
  assert.equal(await host.show('UnitFileState'), 'disabled');
  await host.enableUnit();
}
