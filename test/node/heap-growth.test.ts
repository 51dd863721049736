import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { youngGenerationFlags } from '../../node/heap-growth.ts';

// V8 only prints a complaint about a flag that it does not know, so nothing else would fail.
test('this version of Node.js knows every flag that is set', () => {
  const script = `
    import * as heap from '${new URL('../../node/heap-growth.ts', import.meta.url)}';
    heap.boundHeapGrowth();
    heap.tuneHeapForCopying();
    heap.stopYoungGrowth();`;
  const args = [...youngGenerationFlags, '--input-type=module', '--eval', script];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
});
