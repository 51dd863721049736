import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { circumstances, kinds, requiredLosses } from '../load/power-cuts/kinds.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { canMountVolumes } from '../support/volume.ts';

// A short run of `test/load/power-cuts/run.ts`. It is a process of its own because it needs a mount
// namespace, which removes its volumes however it ends.

const program = fileURLToPath(new URL('../load/power-cuts/run.ts', import.meta.url));

test('each kind of power cut keeps all acknowledged writes, though unsynced ones are lost', async ({
  skip,
  signal,
}) => {
  skip(!canMountVolumes(), 'power cuts need root and loop devices');
  const args = [`--cuts=${kinds.length}`, '--seed=1', `--base-port=${basePortOf('power-cuts')}`];

  const child = spawn('setpriv', ['--pdeathsig', 'KILL', process.execPath, program, ...args], {
    signal,
  });
  const [output, errors, [status]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'close'),
  ]);

  expect(status, output + errors).toBe(0);
  for (const kind of kinds) expect(output).toMatch(new RegExp(`equal after: ${kind}(?!,)`));
  for (const loss of requiredLosses)
    expect(output).toMatch(new RegExp(` [1-9]\\d* +${circumstances[loss]}`));
});
