import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, existsSync, mkdirSync } from 'node:fs';
import { stripVTControlCharacters } from 'node:util';
import { eventually, until } from '../support/eventually.ts';
import { boxPaths, run, startDaemon } from './box.ts';

const directory = '/var/lib/machine';
/** Emulation is slow. */
const answerMs = 10 * 60_000;
/** The first serial port is a root shell, and the second one is the console. */
const kernelOptions = 'root=/dev/vda rw console=ttyS1 systemd.debug_shell=ttyS0';

/** A prompt, and the line to type when it appears. */
export type Reply = readonly [RegExp, string];

/** A host in a box with its own kernel, disks and TPM, which QEMU emulates. It has no network. */
export class VirtualMachine {
  /** The path of its second disk, which is empty at first. */
  readonly dataDisk = '/dev/vdb';
  /** The same disk in the box. */
  readonly dataImage: string = `${directory}/data.img`;
  #qemu: ChildProcess | null = null;
  #unread = '';

  /** The machine gets a copy of `files` as /srv, and the packages there, which saves minutes. */
  static async create(files: string): Promise<VirtualMachine> {
    const script = `
      mkdir ${directory}; cd ${directory}
      cp -a ${boxPaths.machineRoot} root; cp -a ${files}/. root/srv
      echo '127.0.0.1 localhost machine' > root/etc/hosts; echo machine > root/etc/hostname
      chroot root sh -c 'dpkg --install /srv/*.deb'
      mkfs.ext4 -q -d root system.img 3G; truncate --size=1G data.img`;
    await run(['sh', '-ec', script]);
    return new VirtualMachine();
  }

  /** A TPM keeps its keys from one boot under its name to the next. */
  async boot(tpm: string): Promise<void> {
    const socket = await startTpm(tpm);
    const drives = [`${directory}/system.img`, this.dataImage];
    const root = boxPaths.machineRoot;
    this.#unread = '';
    this.#qemu = spawn('qemu-system-x86_64', [
      ...['-machine', 'q35', '-m', '2G', '-nodefaults', '-display', 'none', '-no-reboot'],
      ...['-kernel', `${root}/vmlinuz`, '-initrd', `${root}/initrd.img`, '-append', kernelOptions],
      ...drives.flatMap((file) => ['-drive', `file=${file},format=raw,if=virtio`]),
      ...['-chardev', `socket,id=tpm,path=${socket}`, '-tpmdev', 'emulator,id=tpm,chardev=tpm'],
      ...[
        '-device',
        'tpm-tis,tpmdev=tpm',
        '-serial',
        'stdio',
        '-serial',
        'file:/var/log/console.log',
      ],
    ]);
    for (const stream of [this.#qemu.stdout, this.#qemu.stderr])
      stream?.on('data', (chunk: Buffer) => {
        this.#unread += chunk;
        appendFileSync('/var/log/machine.log', chunk);
      });
    await this.#readUntil(/# $/);
    this.#type('stty -echo; PS1=; export SYSTEMD_COLORS=0 SYSTEMD_PAGER=; echo "quiet $?"');
    await this.#readUntil(/quiet 0\r\n/);
    await this.shell('until systemctl -q is-active basic.target; do sleep 1; done');
  }

  /** Runs a script as root on a terminal, and returns its output after the last prompt. */
  async shell(script: string, replies: readonly Reply[] = []): Promise<string> {
    const encoded = Buffer.from(script).toString('base64');
    this.#type(`sh -ec "$(echo ${encoded} | base64 -d)"; echo "exit status $?."`);
    for (const [prompt, line] of replies) {
      await this.#readUntil(prompt);
      this.#type(line);
    }
    const raw = await this.#readUntil(/exit status \d+\.\r\n/);
    const printed = stripVTControlCharacters(raw).replaceAll('\r', '');
    assert.ok(printed.endsWith('exit status 0.\n'), printed);
    return printed.replace(/exit status 0\.\n$/, '').trim();
  }

  async powerOff(): Promise<void> {
    const ended = once(this.#qemu ?? assert.fail('the machine is off'), 'exit');
    this.#type('systemctl poweroff');
    await ended;
  }

  #type(line: string): void {
    this.#qemu?.stdin?.write(`${line}\n`);
  }

  async #readUntil(pattern: RegExp): Promise<string> {
    const find = (): Promise<RegExpExecArray | null> => Promise.resolve(pattern.exec(this.#unread));
    const found = await eventually(find, `the machine prints ${pattern}`, answerMs);
    const read = this.#unread.slice(0, found.index + found[0].length);
    this.#unread = this.#unread.slice(read.length);
    return read;
  }
}

/** Returns the path of its socket. It ends with the machine that connects to it. */
async function startTpm(name: string): Promise<string> {
  const state = `${directory}/${name}`;
  const socket = `${state}/${Date.now()}.socket`;
  mkdirSync(state, { recursive: true });
  const options = [`--tpmstate=dir=${state}`, `--ctrl=type=unixio,path=${socket}`];
  startDaemon(['swtpm', 'socket', '--tpm2', ...options]);
  await until(() => existsSync(socket), 'the TPM listens');
  return socket;
}
