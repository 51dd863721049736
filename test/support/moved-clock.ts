import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

// Shifts the wall clock that binraft reads. A program that preloads this with `--import` adds the
// offset in the file that `BINRAFT_TEST_CLOCK` names. OpenSSL and other processes keep the
// machine's clock.

const variable = 'BINRAFT_TEST_CLOCK';
const pollMs = 100;

/** The environment of programs whose clock `moveClock` moves by this file. */
export function movedClockEnvironment(path: string): Readonly<Record<string, string>> {
  return { [variable]: path, NODE_OPTIONS: `--import=${fileURLToPath(import.meta.url)}` };
}

export function moveClock(path: string, days: number): void {
  writeFileSync(path, String(days));
}

const ownPath = process.env[variable];
if (ownPath !== undefined) {
  const now = Date.now;
  const read = (): void => {
    const shiftMs = Number(readFileSync(ownPath, 'utf8')) * 24 * 60 * 60 * 1000;
    Date.now = () => now() + shiftMs;
  };
  read();
  setInterval(read, pollMs).unref();
}
