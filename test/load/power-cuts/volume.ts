import { mkdirSync, rmdirSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { needTool, runTool } from '../../faults/site/run-tool.ts';
import { eventually } from '../../support/eventually.ts';

const volumeBytes = 4 * 1024 ** 3;

/** EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH, as the kernel's own crash tests use it. */
const shutDown =
  'open(my $folder, "<", $ARGV[0]) or die $!; my $flags = pack("L", 2); ioctl($folder, 0x8004587D, $flags) or die $!';

/** An ext4 file system in a file, which can lose everything that was not synced. Needs root. */
export class Volume {
  readonly #folder: string;
  readonly #image: string;

  private constructor(folder: string) {
    this.#folder = folder;
    this.#image = `${folder}.volume`;
  }

  static async create(folder: string): Promise<Volume> {
    const volume = new Volume(folder);
    mkdirSync(folder, { recursive: true });
    writeFileSync(volume.#image, '');
    truncateSync(volume.#image, volumeBytes);
    await needTool('mkfs.ext4', ['-q', '-F', '-J', 'size=16', volume.#image]);
    await volume.mount();
    rmdirSync(join(folder, 'lost+found'));
    return volume;
  }

  /** Replays the journal of the file system, as a boot does. */
  async mount(): Promise<void> {
    await needTool('mount', ['-o', 'loop,discard,noinit_itable', this.#image, this.#folder]);
  }

  /** From now on nothing reaches the disk: no cached data, and no open journal transaction. */
  async losePower(): Promise<void> {
    await needTool('perl', ['-e', shutDown, this.#folder]);
  }

  /** Drops the page cache of the volume. Waits for the last process that uses it. */
  async unmount(): Promise<void> {
    await eventually(
      async () => ((await runTool('umount', [this.#folder])).status === 0 ? true : null),
      `nobody uses ${this.#folder}`,
    );
  }
}
