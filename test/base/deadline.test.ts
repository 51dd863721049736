import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { deadlineScaleVariable } from '../../base/deadline.ts';
import { productFolders, sourceFiles } from '../support/source-files.ts';

const root = new URL('../../', import.meta.url).pathname;

function runNode(scale: string, args: readonly string[]) {
  const env = { ...process.env, [deadlineScaleVariable]: scale };
  return spawnSync(process.execPath, args, { cwd: root, env, encoding: 'utf8' });
}

test.for([
  ['', '25 5000 700'],
  ['10', '250 50000 700'],
] as const)('the scale "%s" applies to defaults, and not to configured values', ([scale, ms]) => {
  const program = `
    import { nodeSchema } from './node/config/config-schema.ts';
    const { timings, transferDeadlineMs: transfer } = nodeSchema.unwrap().shape;
    process.stdout.write([timings.parse({}).tickMs, transfer.parse(), transfer.parse(700)].join(' '));`;

  expect(runNode(scale, ['--input-type=module', '--eval', program]).stdout).toBe(ms);
});

test('a scale that cannot be used is refused by name', () => {
  expect(runNode('0.5', ['cli/main.ts', '--version'])).toMatchObject({
    status: 10,
    stderr: expect.stringContaining('CONFIG_INVALID: BINRAFT_DEADLINE_SCALE is "0.5"'),
  });
});

test('every constant timeout or deadline below five minutes is scaled', () => {
  const constant = /^(?:export )?const (\w*(?:timeout|deadline)Ms)(?:: number)? = ([\d_ *]+);/gim;
  const msOf = (text: string) =>
    text.split('*').reduce((ms, factor) => ms * Number(factor.replaceAll('_', '')), 1);
  const unscaled = productFolders.flatMap(sourceFiles).flatMap((path) =>
    [...readFileSync(root + path, 'utf8').matchAll(constant)].map(([, name, text = '']) => ({
      path,
      name,
      ms: msOf(text),
    })),
  );

  expect(unscaled).not.toEqual([]);
  expect(unscaled.filter(({ ms }) => ms < 300_000)).toEqual([]);
});
