import { expect, test } from 'vitest';
import {
  ancestorsUpToNpm,
  isUnderNohup,
  type ProcessView,
  type ReadProcess,
} from '../../../cli/shell/starter.ts';

const inScript = ['npm_lifecycle_event=start', 'HOME=/'];

test('the ancestors lead through shells up to npm, and change when any of them exits', () => {
  const processes = table({
    40: { parent: 30, environment: inScript },
    30: { parent: 20, environment: inScript },
    20: { parent: 10, environment: ['HOME=/'] },
  });
  expect(ancestorsUpToNpm(40, processes)).toEqual([30, 20]);

  const withoutNpm = table({
    40: { parent: 30, environment: inScript },
    30: { parent: 1, environment: inScript },
  });
  expect(ancestorsUpToNpm(40, withoutNpm)).toEqual([30, 1]);
});

test('no ancestor is watched for a process that npm did not start, or that has its own session', () => {
  const typed = table({ 40: { parent: 20, environment: ['HOME=/'] } });
  const apart = table({
    40: { parent: 30, environment: inScript, session: 40 },
    30: { parent: 20, environment: inScript, session: 7 },
  });
  expect(ancestorsUpToNpm(40, typed)).toEqual([]);
  expect(ancestorsUpToNpm(40, apart)).toEqual([]);
  expect(ancestorsUpToNpm(40, () => null)).toEqual([]);
});

test('nohup is detected on the program itself, or on npm if a shell is in between', () => {
  const nohup = ['_=/usr/bin/nohup'];
  const direct = table({ 40: { parent: 20, environment: nohup } });
  const throughNpm = table({
    40: { parent: 20, environment: [...inScript, '_=/usr/bin/node'] },
    20: { parent: 10, environment: nohup },
  });
  const neither = table({ 40: { parent: 20, environment: ['_=/usr/bin/node', 'A=nohup'] } });
  expect(isUnderNohup(40, direct)).toBe(true);
  expect(isUnderNohup(40, throughNpm)).toBe(true);
  expect(isUnderNohup(40, neither)).toBe(false);
});

type Row = Omit<ProcessView, 'session'> & { readonly session?: number };

function table(rows: Readonly<Record<number, Row>>): ReadProcess {
  return (pid) => {
    const row = rows[pid];
    return row === undefined ? null : { session: 7, ...row };
  };
}
