import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { aimedNames, catalogue } from '../faults/nemesis/catalogue.ts';
import { basePortOf } from '../support/cluster-ports.ts';

// One round of `npm run test:faults` with every workload. The round runs to its end however slow
// the machine is, and no rate or duration is checked. The seed is fixed, so the plan stays the
// same.

const program = fileURLToPath(new URL('../faults/run.ts', import.meta.url));
/** These rebuild a node or write for a long time, so `npm run test:long` runs them. */
const leftOut: readonly string[] = [
  'keyless',
  'operators',
  'lag',
  'replace',
  'deposed',
  ...aimedNames,
];
const nemeses = catalogue.map(({ name }) => name).filter((name) => !leftOut.includes(name));

test('mixed faults violate no guarantee, and every fault is confirmed', {
  timeout: 1_800_000,
}, async ({ annotate, signal }) => {
  const args = ['--rounds', '1', '--seed', '144', '--nemesis', nemeses.join()];
  args.push('--rate', '40', '--tick-ms', '100', '--base-port', String(basePortOf('faults-mixed')));
  process.stdout.write(`fault tests; again: npm run test:faults -- ${args.join(' ')}\n`);
  // After a failure, this directory keeps the histories, the logs and the report page.
  const out = mkdtempSync(join(tmpdir(), 'binraft-faults-mixed-'));
  const child = spawn(process.execPath, [program, ...args, '--out', out], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  signal.addEventListener('abort', () => child.kill());
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk: Buffer) => {
      output += chunk.toString();
    });
  }
  const status = await new Promise<number | null>((resolve) => child.once('close', resolve));
  process.stdout.write(output);

  expect(status, output).toBe(0);
  expect(output).toContain('every check held');
  for (const name of nemeses) {
    // With CI=true, the program fails instead of leaving a fault out.
    const impossible = new RegExp(`^without ${name}: .*`, 'm').exec(output);
    if (impossible === null) expect(output).toMatch(new RegExp(`#\\d+ ${name} \\S+ end: `));
    else await annotate(impossible[0], 'warning');
  }
  rmSync(out, { recursive: true, force: true });
});
