import { expect, test } from 'vitest';
import { type AskedPeer, peerFaults } from '../../../cli/node/peer-versions.ts';
import { nodeStatus } from '../../support/node-status.ts';

function running(id: string, version: string, current?: number, mayBeNewCluster = false) {
  const format = current === undefined ? {} : { format: { current, newest: 3, mayBeNewCluster } };
  const answer = { ...nodeStatus({ node: id }), version, ...format };
  return { id, reply: { kind: 'answered', answer } } as const;
}

function silent(id: string, reason: string): AskedPeer {
  return { id, reply: { kind: 'unanswered', reason } };
}

const withoutTls = silent('n2', 'write EPROTO error:0A00010B:SSL routines::wrong version number');

test.each<[string, readonly AskedPeer[], number | null]>([
  ['stopped nodes', [silent('n2', 'connect ECONNREFUSED'), silent('n3', 'no answer in time')], 1],
  ['0.7.0 and later', [running('n2', '0.7.0', 3), running('n3', '0.10.0', 3)], 3],
  ['a degraded node, which reports no format', [running('n2', '0.7.0')], null],
  ['the new nodes of a new cluster', [running('n2', '0.7.0', 1, true)], null],
  ['a node that was just rebuilt', [running('n2', '0.7.0', 1), running('n3', '0.7.0', 3)], null],
  ['a node that has yet to follow its own format', [running('n2', '0.7.0', 2)], 3],
  ['another program at the port of a member', [withoutTls], 3],
])('a node starts beside %s', (_, peers, ownFormat) => {
  expect(peerFaults(peers, ownFormat)).toEqual([]);
});

test.each<[readonly AskedPeer[], number | null, string]>([
  [
    [running('n2', '0.7.0', 3), running('n3', '0.6.0', 3)],
    3,
    'n3 runs binraft 0.6.0, which is older than 0.7.0',
  ],
  [[running('n2', '0.1.0')], 1, 'n2 runs binraft 0.1.0, which is older than 0.7.0'],
  [[running('n2', '0.7.0', 2)], 2, 'the last upgrade of n2 is not finished'],
  [[running('n2', '0.7.0', 1)], null, 'the last upgrade of n2 is not finished'],
  [[withoutTls], 1, 'n2 has no TLS, so it runs the first version of binraft'],
])('a node does not start beside an old one: %#', (peers, ownFormat, fault) => {
  expect(peerFaults(peers, ownFormat)).toEqual([fault]);
});
