import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:tls';
import { reachedOf } from '../../../node/cluster/status/node-status.ts';
import { packageVersion } from '../../../node/version.ts';
import { codeBlock } from '../../support/code-block.ts';
import { eventually } from '../../support/eventually.ts';
import { boxPaths, run } from '../box.ts';
import { type PrintedStatus, step, underLoad, untilHealthy } from '../checks.ts';
import { programOf, withoutRestart } from '../package-changes.ts';
import type { SystemdHost } from '../systemd-host.ts';

// Upgrades the .deb of a running cluster under load, as docs/operating/upgrade.md describes.

const nextVersion = '99.0.0';
const grpcPort = 7110;
const anyGrpcServer = { ALPNProtocols: ['h2'], rejectUnauthorized: false };

/** `files` is the directory that the hosts see as /srv. */
export async function upgradeUnderLoad(
  hosts: readonly SystemdHost[],
  files: string,
): Promise<void> {
  const [first = assert.fail()] = hosts;
  const status = async (): Promise<PrintedStatus> =>
    JSON.parse(await first.asNodeUser('binraft status --json'));
  const mustRun = async (version: string): Promise<void> => {
    await untilHealthy(status);
    const versions = reachedOf(await status()).map((node) => node.version);
    assert.deepEqual(new Set(versions), new Set([version]));
  };
  await buildNextPackage(files);
  await step('the nodes get a gRPC port and client addresses', async () => {
    for (const host of hosts) await enableLateParts(host);
    await mustRun(packageVersion);
  });
  const addresses = hosts.map(({ address }) => address);
  const password = await first.asNodeUser('cat app.password');
  const authority = await first.asNodeUser('cat data/ca.pem');
  await underLoad(addresses, { password, authority }, async () => {
    await step('the next package is installed, and no node restarts', async () => {
      for (const host of hosts) await withoutRestart(host, () => installNext(host));
      await mustRun(packageVersion);
    });
    await step('the old nodes start threads and processes, and serve their page', async () => {
      await withoutRestart(first, () => loadLateFiles(first, hosts));
      await mustRun(packageVersion);
    });
    await step('a rolling restart starts the next version', async () => {
      for (const host of hosts) {
        if ((await untilHealthy(status)) === host.name) await host.asNodeUser('binraft transfer');
        await host.follow('upgrade.md', 'systemctl restart');
      }
      await mustRun(nextVersion);
    });
  });
  await step('the package goes back, and deletes the unused copies', async () => {
    await first.shell(`apt-get install -y --allow-downgrades /srv/binraft_${packageVersion}-*.deb`);
    assert.equal(await first.shell('ls /usr/lib/binraft/running | wc -l; dpkg -V binraft'), '2');
    assert.equal(await first.shell('binraft --version'), packageVersion);
  });
}

/** Its program has other paths, so an old process that looks among its files finds nothing. */
async function buildNextPackage(files: string): Promise<void> {
  const script = `
    dpkg-deb --raw-extract ${boxPaths.release}/binraft_*.deb /var/lib/next; cd /var/lib/next
    rm DEBIAN/md5sums
    sed -i 's/^Version: .*/Version: ${nextVersion}-1/' DEBIAN/control
    cd usr/lib/binraft/program
    sed -i 's/"version": ".*"/"version": "${nextVersion}"/' package.json
    mv dist next; sed -i 's,/dist/,/next/,' cli/binraft.sh
    dpkg-deb --build -Znone /var/lib/next ${files}/binraft_${nextVersion}-1_amd64.deb`;
  await run(['sh', '-ec', script]);
}

async function installNext(host: SystemdHost): Promise<void> {
  const install = codeBlock('operating/upgrade.md', 'apt-get install');
  await host.shell(`cd /srv\n${install.replace(packageVersion, nextVersion)}`);
  // A second upgrade would delete the node's copy, if it were not in use.
  await host.shell(`dpkg --install /srv/binraft_${nextVersion}-1_amd64.deb`);
  assert.equal(await host.shell('binraft --version'), nextVersion);
  assert.doesNotMatch(await programOf(host), /deleted/);
  await host.asNodeUser('binraft node --check');
}

async function enableLateParts(host: SystemdHost): Promise<void> {
  await host.asNodeUser(`
    sed -i 's/^mysql:$/&\\n  clientAddresses: true/' node.yaml
    sed -i 's/^listen:$/&\\n  grpcPort: ${grpcPort}/' node.yaml`);
  await host.shell('systemctl restart binraft');
}

/**
 * `binraft restart` starts the proxy's threads, the process of the backup, and a mysqld that
 * preloads the library for client addresses. The process of gRPC starts with its first client.
 */
async function loadLateFiles(first: SystemdHost, hosts: readonly SystemdHost[]): Promise<void> {
  await first.asNodeUser('binraft restart');
  for (const host of hosts) {
    const copy = (await programOf(host)).replace('/runtime/bin/node', '');
    await host.shell(`grep -q '${copy}/dist/.*client-address' /proc/$(pgrep -x mysqld)/maps`);
    const client = connect({ host: host.address, port: grpcPort, ...anyGrpcServer });
    await once(client, 'data');
    client.destroy();
    for (const program of ['backup-process', 'service-process']) {
      const find = `pgrep -f '^${copy}/.*/dist/.*${program}'`;
      await eventually(() => host.shell(find), `${program} runs on ${host.name}`);
    }
    for (const file of ['main.js', 'base.css', 'uplot.js'])
      assert.equal((await fetch(`http://${host.address}:7105/page/${file}`)).status, 200);
  }
}
