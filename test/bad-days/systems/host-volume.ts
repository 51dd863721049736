import { QueuedDisk } from '../../support/queued-disk.ts';
import { Volume } from '../../support/volume.ts';
import type { Host, Setup } from './system.ts';

export async function mountVolume(
  stack: AsyncDisposableStack,
  directory: string,
  setup: Setup,
): Promise<Host['volume']> {
  if (setup.hasQueuedDisks) return stack.use(await QueuedDisk.mount(directory));
  return await Volume.create(directory);
}
