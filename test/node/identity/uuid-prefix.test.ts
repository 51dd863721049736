import { expect, test } from 'vitest';
import { deriveServerId } from '../../../node/identity/secrets.ts';
import { uuidPrefixOf } from '../../../node/identity/uuid-prefix.ts';

const names = ['n1', 'n2', 'n3', 'n4', 'n5', 'n6', 'n7'];
const clusterIds = Array.from({ length: 200 }, (_, number) => `cluster-${number}`);

function prefixOf(clusterId: string, node: string, known: readonly string[]): number {
  return uuidPrefixOf({ clusterId, node, members: known.map((id) => ({ id })) });
}

test.each([
  ['know all members', () => names],
  ['have run since they joined, one after the other', (at: number) => names.slice(0, at + 1)],
  ['were restarted at different sizes', (at: number) => names.slice(0, at + 1 + (at % 3) * 2)],
])('nodes that %s have different first bytes, all below 128', (_, knownBy) => {
  for (const clusterId of clusterIds) {
    const prefixes = names.map((node, at) => prefixOf(clusterId, node, knownBy(at)));

    expect(new Set(prefixes).size, clusterId).toBe(names.length);
    expect(Math.max(...prefixes)).toBeLessThan(128);
  }
});

test('no node takes the byte that another has with version 0.7.0', () => {
  for (const clusterId of clusterIds) {
    const others = names.slice(1).map((node) => deriveServerId(clusterId, node) % 256);

    expect(others).not.toContain(prefixOf(clusterId, 'n1', names));
  }
});
