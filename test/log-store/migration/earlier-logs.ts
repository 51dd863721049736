import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { type RecordedLog, releases, unpackReleased } from '../../support/released-data.ts';
import { filesOf, type TemporaryDirectory, temporaryDirectory, withEngine } from '../support.ts';

export interface EarlierLog {
  readonly version: string;
  readonly name: string;
  readonly recorded: RecordedLog;
}

/** One committed log of each kind that has entries in LevelDB. */
export const earlierLogs: readonly EarlierLog[] = releases.flatMap(({ version, logs }) =>
  Object.entries(logs)
    .filter(([name]) => (version < '0.3' ? name === 'killed/n1' : name.startsWith('continued/')))
    .map(([name, recorded]) => ({ version, name, recorded })),
);

/** Returns the data directory of its node. */
export async function unpackEarlier({ version, name }: EarlierLog): Promise<TemporaryDirectory> {
  const directory = await temporaryDirectory();
  await unpackReleased(version, directory.path, name);
  return directory;
}

/** The keys of the earlier formats are gone, and so is their space. */
export async function expectNoLevelEntries(directory: string): Promise<void> {
  const keys = await withEngine(directory, (engine) => engine.keys().all());
  expect(keys.filter(([kind = 0]) => ![0x40, 0x48, 0x58, 0x60].includes(kind))).toEqual([]);
  let bytes = 0;
  for (const name of await filesOf(directory))
    if (/\.ldb$|journal/.test(name)) bytes += (await stat(join(directory, name))).size;
  expect(bytes).toBeLessThan(32 * 1024);
}
