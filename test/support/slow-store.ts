import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { setTimeout as delay } from 'node:timers/promises';

// For `node --import`: the objects of a backup are read and written at 1.5 MB/s in all.

const bytesPerMs = 1500;
const { readFile, writeFile } = fs;
let busyUntilMs = 0;

async function transfer(path: unknown, { length }: { readonly length: number }): Promise<void> {
  if (!String(path).includes('/slow-store-')) return;
  busyUntilMs = Math.max(busyUntilMs, performance.now()) + length / bytesPerMs;
  await delay(Math.max(0, busyUntilMs - performance.now()));
}

Object.assign(fs, {
  async readFile(...args: Parameters<typeof readFile>) {
    const content = await readFile(...args);
    await transfer(args[0], content);
    return content;
  },
  async writeFile(...args: Parameters<typeof writeFile>) {
    if (args[1] instanceof Uint8Array) await transfer(args[0], args[1]);
    await writeFile(...args);
  },
});
syncBuiltinESMExports();
