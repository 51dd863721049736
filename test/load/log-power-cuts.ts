import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { SeededRandom } from '../../base/random.ts';
import { checkLog, emptyLog, runUntilCrash } from '../integration/log-store-crashes.ts';
import { restartWithOwnMounts, Volume } from '../support/volume.ts';

// Cuts the power under a log store while it writes, begins segments and removes them. After each
// cut it must hold all that it had reported durable. Needs root and ext4.
// `node test/load/log-power-cuts.ts [--cuts 150] [--seed 1]`

const { values } = parseArgs({
  options: {
    cuts: { type: 'string', default: '150' },
    seed: { type: 'string', default: '1' },
    inside: { type: 'boolean', default: false },
  },
});
if (!values.inside) restartWithOwnMounts();

/** Then another log begins. */
const cutsPerLog = 3;
const random = new SeededRandom(Number(values.seed));
const directory = mkdtempSync(join(tmpdir(), 'binraft-log-cuts-'));
const volume = await Volume.create(join(directory, 'disk'), 512 * 1024 * 1024);
try {
  let expected = emptyLog;
  for (let cut = 0; cut < Number(values.cuts); cut += 1) {
    const log = join(directory, 'disk', `log-${Math.floor(cut / cutsPerLog)}`);
    if (cut % cutsPerLog === 0) expected = emptyLog;
    const crashAfter = random.below(1, 60);
    const run = await runUntilCrash(log, {
      seed: random.below(1, 1e9),
      crashAfter,
      crash: () => volume.losePower(),
    });
    await volume.unmount();
    await volume.mount();
    expected = await checkLog(log, expected, run);
  }
} finally {
  await volume.unmount();
  rmSync(directory, { recursive: true });
}
process.stdout.write(`After ${values.cuts} cuts, the log held all that it had reported durable.\n`);
