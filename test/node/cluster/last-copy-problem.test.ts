import { expect, test } from 'vitest';
import type { MarkedStatus } from '../../../mysql-bridge/consistency/repair/core/repair-types.ts';
import type { SnapshotStatus } from '../../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import { summarize } from '../../../node/cluster/status/cluster-summary.ts';
import { clusterWith, type NodeChange } from '../../support/cluster-status.ts';

const raft = { role: 'follower', leaderId: null } as const;

function marked(changes: Partial<MarkedStatus> = {}): NodeChange {
  const mark = { reason: 'errant', atMs: 0, wasPrimary: false, isUnfinished: false };
  const repair = {
    ...({ state: 'fetching', cause: 'condemned', waitsFor: null, damage: null } as const),
    mayLead: true,
    marked: { ...mark, isKeeping: false, keepFault: null, isUnfit: false, ...changes },
  };
  return { raft, mysql: { role: 'rebuilding', repair } };
}

const unfit = marked({ isUnfit: true, wasPrimary: true });
const witness: NodeChange = { mysql: { role: 'witness', version: '' } };
const damagedLog: NodeChange = {
  raft: { ...raft, memberKind: null },
  mysql: { role: 'waiting', version: '' },
  problems: [{ code: 'log-damaged', text: 'damaged' }],
};
const snapshots: Partial<SnapshotStatus> = {
  readers: [],
  setAside: { path: '/m/data.previous', bytes: 1, since: '' },
};
const setAside = {
  ...marked({ isUnfit: true, isUnfinished: true }),
  snapshots: snapshots as SnapshotStatus,
};

test.for<[string, (NodeChange | string)[], RegExp]>([
  ['all are marked', [marked(), marked({ wasPrimary: true }), marked({ atMs: 9 })], /--keep n2/],
  ['one server and a witness are left', [marked(), 'down', witness], /--keep n1/],
  ['the first choice was refused', [unfit, marked(), 'down'], /--keep n2/],
  ['the data was set aside', [unfit, setAside, 'down'], /^mv .*data\.previous .*--keep n2/],
  ['all choices were refused', [unfit, unfit, unfit], /^binraft rescue/],
  ['a majority is gone', [marked(), 'down', 'down'], /^binraft recover/],
  ['all logs are damaged', [damagedLog, damagedLog, damagedLog], /^binraft rescue/],
  ['the other logs are damaged', [marked(), damagedLog, damagedLog], /^binraft recover/],
  ['one node has usable data', [marked(), marked(), {}], /^$/],
  ['data is being kept', [marked({ isKeeping: true }), marked(), marked()], /^$/],
])('the way back that the status names when %s', ([, nodes, command]) => {
  const { problems } = summarize(clusterWith(...nodes), 0);

  expect(problems.find(({ level }) => level === 'error')?.command ?? '').toMatch(command);
});
