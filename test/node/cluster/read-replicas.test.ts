import { expect, test } from 'vitest';
import type { VerificationStatus } from '../../../mysql-bridge/consistency/verify/verification-status.ts';
import { findReadReplicas } from '../../../node/cluster/read-replicas.ts';
import type { ClusterStatus } from '../../../node/cluster/status/node-status.ts';
import { clusterWith, type NodeChange } from '../../support/cluster-status.ts';
import { verificationWith } from '../../support/data-states.ts';
import { FakeClock } from '../../support/fake-clock.ts';

function verification(change: Partial<VerificationStatus> = {}): VerificationStatus {
  return verificationWith({ verifiedIndex: 7, ...change });
}

function node({ mysql, ...change }: NodeChange = {}): NodeChange {
  return { verification: verification(), ...change, mysql: { lagSeconds: 0, ...mysql } };
}

/** Each poll gets the next status, and the last one stays. */
async function found(...polls: readonly ClusterStatus[]): Promise<readonly string[]> {
  const left = [...polls];
  const clock = new FakeClock();
  clock.delay = (ms) => Promise.resolve(void clock.advance(ms));
  const replicas = await findReadReplicas({
    status: () => Promise.resolve((left.length > 1 ? left.shift() : left[0]) ?? null),
    isWanted: () => true,
    clock,
    signal: new AbortController().signal,
  });
  return replicas.map((one) => one.node);
}

test('the replica that is least likely to lead comes first', async () => {
  expect(await found(clusterWith(node(), node({ priority: 2 }), node()))).toEqual(['n3', 'n2']);
});

test.each<readonly [string, NodeChange]>([
  ['lags', { mysql: { lagSeconds: 3600 } }],
  ['is degraded', { mysql: { health: 'degraded' } }],
  ['is to be rebuilt', { mysql: { rebuild: 'wanted' } }],
  ['is drained', { drain: 'drained' }],
  [
    'stays unverified',
    { verification: verification({ verifiedIndex: 6, unverifiedStatements: 1 }) },
  ],
  [
    'has retried rows',
    { verification: verification({ retried: { first: 5, last: 5, tables: null } }) },
  ],
])('a replica that %s is not read', async (_, change) => {
  expect(await found(clusterWith(node(), node(change), 'down'))).toEqual([]);
});

test('a replica that differs from the primary is not read', async () => {
  const dispute = { name: 'shop.orders', detail: '', odd: ['n2'], ruling: 'tied' } as const;
  const primary = node({ verification: verification({ disputes: [dispute] }) });
  expect(await found(clusterWith(primary, node(), node()))).toEqual(['n3']);
});

test('it waits for the statements that were applied at first, and not for later ones', async () => {
  const at = (appliedIndex: number, verifiedIndex: number): ClusterStatus => {
    const pending = verification({ verifiedIndex, unverifiedStatements: 1 });
    return clusterWith(node(), node({ mysql: { appliedIndex }, verification: pending }));
  };
  expect(await found(at(10, 5), at(20, 9))).toEqual([]);
  expect(await found(at(10, 5), at(20, 9), at(30, 10))).toEqual(['n2']);
});
