import { expect, test } from 'vitest';
import { type Entry, EntryKind } from '../../../raft/core/entry.ts';
import { logIndex, nodeId, term } from '../../../raft/core/types.ts';
import { SimLogDisk } from '../kernel/sim-log-disk.ts';
import { Simulation } from '../kernel/simulation.ts';
import { Trace } from '../kernel/trace.ts';
import { QuorumLog } from './quorum-log.ts';
import type { RaftView } from './raft-checker.ts';
import { membershipOf, recordingSink } from './support.ts';

const entry: Entry = {
  term: term(1),
  index: logIndex(1),
  kind: EntryKind.data,
  payload: new Uint8Array(),
};

/** The first two of three disks hold the entry, and then the second is emptied. */
function rulesBroken(isLeaderInformed: boolean): readonly string[] {
  const simulation = new Simulation({ seed: 1, trace: new Trace() });
  const disks = ['n1', 'n2', 'n3'].map((id) => ({
    id: nodeId(id),
    disk: new SimLogDisk(simulation, id),
  }));
  const [first, second] = disks;
  if (first === undefined || second === undefined) throw new Error('there are three');
  for (const { disk } of [first, second]) disk.content.entries.push(entry);
  second.disk.empty();

  const { sink, broken } = recordingSink();
  const checker = new QuorumLog(sink, () => disks);
  const leader = { ...first, status: { membership: membershipOf('n1', 'n2', 'n3') } };
  const view = leader as unknown as RaftView;
  if (isLeaderInformed) {
    const message = { kind: 'introduction', disk: second.disk.identity };
    checker.stepped(view, { kind: 'message', from: second.id, message } as never, []);
  }
  checker.committed(entry, view);
  return broken;
}

test('an emptied disk counts until the leader learns of its replacement (H27, I9)', () => {
  expect(rulesBroken(false)).toEqual([]);
  expect(rulesBroken(true)).toEqual(['I9']);
});
