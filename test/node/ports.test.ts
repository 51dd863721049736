import { expect, test } from 'vitest';
import { outgoingHint } from '../../node/ports.ts';
import { portsOutOfList } from '../support/cluster-ports.ts';

test('a taken port in the range of outgoing connections says which ports are better', () => {
  const range = [32_768, 60_999] as const;
  const use = (port: number): { readonly port: number; readonly purpose: string } => ({
    port,
    purpose: 'raft',
  });

  expect(outgoingHint([use(7104), use(34_104)], range)).toContain('32768 to 60999');
  expect(outgoingHint([use(7104), use(32_767), use(61_000)], range)).toBe('');
  expect(outgoingHint([use(34_104)], null)).toBe('');
});

test('clusters of tests have their ports from one list, below those of outgoing connections', () => {
  expect(portsOutOfList()).toEqual([]);
});
