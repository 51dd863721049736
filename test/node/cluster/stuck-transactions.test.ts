import { expect, test } from 'vitest';
import type { NodeStatus } from '../../../node/cluster/status/node-status.ts';
import { decisionRefusal } from '../../../node/cluster/stuck-transactions.ts';
import { nodeId } from '../../../raft/core/types.ts';
import { nodeStatus } from '../../support/node-status.ts';

const uuid = '3e11fa47-71ca-11e1-9e33-c80aa9429562';
const gtid = `${uuid}:9`;

function stopped(kind: string) {
  const standstill = { gtid, kind, number: 1032, error: '', statement: '', isReplayed: false };
  const mysql = { role: 'replica', version: '8.4.2', gtidExecuted: `${uuid}:1-8`, standstill };
  return nodeStatus({ node: 'n3', mysql });
}

function past(role: string, version = '8.4.2') {
  return nodeStatus({ node: 'n1', mysql: { role, version, gtidExecuted: `${uuid}:1-9` } });
}

test('a transaction can be replaced if only the primary, or another version, could apply it', () => {
  expect(decisionRefusal(gtid, [stopped('data')])).toBeNull();
  expect(decisionRefusal(gtid, [stopped('data'), past('primary')])).toBeNull();
  expect(decisionRefusal(gtid, [stopped('server'), past('replica', '8.0.33')])).toBeNull();
});

test('the fault of one replica, or a full disk, is not a reason to change a transaction', () => {
  expect(decisionRefusal(gtid, [stopped('data'), past('replica')])).toContain('n3 can be repaired');
  expect(decisionRefusal(gtid, [stopped('passing')])).toContain('no node has stopped');
  expect(decisionRefusal(`${uuid}:10`, [stopped('data')])).toContain('no node has stopped');
});

const states: Readonly<Record<string, NodeStatus>> = {
  stuck: stopped('data'),
  primary: past('primary'),
  behind: nodeStatus(),
  rebuilding: nodeStatus({ mysql: { role: 'rebuilding' } }),
};

test.for<[string, string | null]>([
  ['stuck primary silent', 'does not answer on n3'],
  ['stuck primary rebuilding', 'does not answer on n3'],
  ['stuck silent behind', 'n3 has not refused'],
  ['stuck stuck primary silent silent', 'does not answer on n4, n5'],
  ['stuck silent silent witness witness', 'does not answer on n2, n3'],
  ['stuck stuck primary', null],
  ['stuck stuck silent', null],
  ['stuck primary witness', null],
  ['stuck silent witness', null],
  ['stuck stuck stuck silent silent', null],
])('a decision waits for replicas that might apply the transaction: %s', ([members, refusal]) => {
  const all = members.split(' ').map((state, at) => ({
    state,
    id: nodeId(`n${at + 1}`),
    kind: state === 'witness' ? ('witness' as const) : ('voter' as const),
    isConnected: true,
    isCaughtUp: null,
    matchIndex: null,
    appliedIndex: null,
  }));
  const nodes = all.flatMap(({ state, id }) => {
    const status = states[state];
    const peers = all.filter((other) => other.id !== id);
    return status ? [{ ...status, node: id, raft: { ...status.raft, peers } }] : [];
  });

  expect(decisionRefusal(gtid, nodes)).toEqual(refusal && expect.stringContaining(refusal));
});
