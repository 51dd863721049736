import { expect, test } from 'vitest';
import { interruptRun, startUpPoints } from '../faults/interrupted-run.ts';
import { basePortOf } from '../support/cluster-ports.ts';

// Ctrl-C must leave nothing behind. `node test/faults/interrupt.ts` covers the cases that need a
// running cluster.

test.each(startUpPoints(basePortOf('faults-interrupted')))(
  'a run of fault tests that is interrupted leaves nothing behind: $name',
  async (point) => {
    const { remains, output, status, signal } = await interruptRun(point);

    expect(remains, output).toEqual([]);
    // A run that ends by a second signal or by SIGKILL has no exit status.
    expect([130, null], `${output} ${signal}`).toContain(status);
  },
);
