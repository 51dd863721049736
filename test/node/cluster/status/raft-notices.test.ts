import { expect, test } from 'vitest';
import { summarize } from '../../../../node/cluster/status/cluster-summary.ts';
import { clusterWith } from '../../../support/cluster-status.ts';

test('no writes are possible while the leader waits for a majority, although its links are open', () => {
  expect(summarize(clusterWith({ raft: { leaderId: null } }, {}, {}), 0)).toMatchObject({
    areWritesPossible: false,
    primary: null,
    notices: [{ node: 'n1', text: expect.stringContaining('waits for a majority') }],
  });
});

test('the status names a node that keeps stalling', () => {
  const overload = { stalls: 5, extraTicks: 80 };

  expect(summarize(clusterWith({}, { raft: { overload } }, {}), 0)).toMatchObject({
    areWritesPossible: true,
    notices: [{ node: 'n2', text: expect.stringMatching(/overloaded.*5 times.*waits longer/) }],
  });
});
