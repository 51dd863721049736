import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { codeBlock } from '../../support/code-block.ts';
import { boxPaths, enterBox, run } from '../box.ts';
import { nodeIds, step } from '../checks.ts';
import { VirtualMachine } from '../virtual-machine.ts';

// Runs the step of docs/operating/production.md that encrypts the volume, on a virtual machine.
// Its node is a witness, which needs no MySQL. `node test/deploy/manual/encrypted-volume.ts`, as
// root.

enterBox('manual', { results: 'encrypted-volume', formats: ['deb'], hasVirtualMachine: true });
const files = '/var/lib/files';
const passphrase = 'correct-horse-battery';
await run([`${boxPaths.installed}/bin/binraft`, 'init', '--into', files, '--witness', ...nodeIds]);
await run(['sh', '-ec', `cp ${boxPaths.release}/*.deb ${files}`]);
const machine = await VirtualMachine.create(files);

await step('the volume is encrypted, and the node starts on it', setUp);
await step('the TPM unlocks the volume at boot', reboot);
await step('with another TPM, the node starts only with the passphrase', changeTpm);
await step('the node does not start on an unmounted directory', unmount);
await step('the disk has no secret in clear text', async () => {
  await machine.powerOff();
  const secret = readFileSync(`${files}/n3/app.password`, 'utf8').trim();
  await run(['grep', '--quiet', '--text', '^LUKS', machine.dataImage]);
  const search = run([
    'grep',
    '--quiet',
    '--fixed-strings',
    `--regexp=${secret}`,
    machine.dataImage,
  ]);
  await assert.rejects(search, { code: 1 });
});

async function setUp(): Promise<void> {
  await machine.boot('own');
  const block = codeBlock('operating/production.md', 'luksFormat');
  await machine.shell(block.replaceAll('/dev/sdb', machine.dataDisk), [
    [/capital letters\): /, 'YES'],
    [/Enter passphrase.*: /, passphrase],
    [/Verify passphrase: /, passphrase],
    [/current passphrase.*: /, passphrase],
  ]);
  await machine.shell(`
    install --owner binraft --mode 600 /srv/n3/* /var/lib/binraft
    ${codeBlock('operating/production.md', 'systemctl enable')}`);
  await mustRunOnVolume();
}

async function reboot(): Promise<void> {
  await machine.powerOff();
  await machine.boot('own');
  await machine.shell('systemctl is-system-running --wait || true');
  await mustRunOnVolume();
}

async function changeTpm(): Promise<void> {
  await machine.powerOff();
  await machine.boot('other');
  await machine.shell('until systemd-tty-ask-password-agent --list | grep .; do sleep 1; done');
  assert.equal(await machine.shell('systemctl is-active binraft || true'), 'inactive');
  await machine.shell('sudo systemctl start binraft', [[/enter passphrase.*: /, passphrase]]);
  await mustRunOnVolume();
}

/** With its line in fstab, systemd would mount the volume again. */
async function unmount(): Promise<void> {
  await machine.shell(`
    systemctl stop var-lib-binraft.mount
    sed -i /binraft/d /etc/fstab; systemctl daemon-reload`);
  await assert.rejects(machine.shell('systemctl start binraft'), /Assertion failed/);
  assert.equal(await machine.shell('ls -A /var/lib/binraft'), '');
}

async function mustRunOnVolume(): Promise<void> {
  assert.equal(await machine.shell('systemctl is-active binraft || true'), 'active');
  const device = 'findmnt --noheadings --output SOURCE --target /var/lib/binraft/data/node.json';
  assert.equal(await machine.shell(device), '/dev/mapper/binraft');
}
