import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { replaceFile, syncFolder } from '../../base/durable-files.ts';
import type { DrainMark } from '../../cluster/drain.ts';
import { dataPath } from './layout.ts';

/** The file that keeps a node drained over a restart. */
export function openDrainMark(dataDirectory: string): DrainMark {
  const path = dataPath(dataDirectory, 'drained');
  return {
    wasSetAtStart: existsSync(path),
    async write(isDrained: boolean): Promise<void> {
      if (isDrained) await replaceFile(path, 'This node is drained: see `binraft undrain`.\n');
      else await rm(path, { force: true });
      await syncFolder(dataDirectory);
    },
  };
}
