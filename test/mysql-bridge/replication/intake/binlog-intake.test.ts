import { expect, test } from 'vitest';
import { GtidSet } from '../../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { logIndex, term } from '../../../../raft/core/types.ts';
import { TooManyInFlightError, TransferringError } from '../../../../raft/errors.ts';
import { packetOf, serverUuid } from '../../formats/binlog/stream-builder.ts';
import { attached, leading } from './intake-node.ts';

test('a guarding intake neither proposes nor acks, and reports the errant write (H10)', async () => {
  const node = await attached();

  node.commitTransaction(7n);
  node.raft.change({ role: 'leader', term: term(2) });
  node.raft.commit();

  expect(node.errant).toEqual([`${serverUuid}:7`]);
  expect(node.raft.status.lastIndex).toBe(0);
  expect(node.acks).toEqual([]);
});

test('a GTID that the log holds is never proposed a second time: the server’s GTIDs were reset (G6, H10)', async () => {
  const node = await leading(2);
  node.logged.add({ serverUuid, tag: '', number: 7n });

  node.commitTransaction(1n);
  node.commitTransaction(7n);
  node.commitTransaction(8n);
  node.raft.commit();

  expect(node.reused).toEqual([`${serverUuid}:7`]);
  expect(node.raft.status.lastIndex).toBe(1);
  expect(node.acks).toEqual([]);
});

test('a GTID that this intake has already proposed is not proposed again, committed or not', async () => {
  const node = await leading(2);

  node.commitTransaction(1n);
  node.commitTransaction(1n);

  expect(node.reused).toEqual([`${serverUuid}:1`]);
  expect(node.raft.status.lastIndex).toBe(1);
});

test('the end position of the last received transaction is reported, acked or not', async () => {
  const node = await leading(2);
  const before = node.intake.receivedEnd;

  node.commitTransaction(1n);
  const end = node.commitTransaction(2n);

  expect(before).toBeNull();
  expect(node.intake.receivedEnd).toEqual({ file: 'binlog.000001', offset: end });
});

test('an ack goes out when the transaction is committed under the intake’s own term, not before (G1)', async () => {
  const node = await leading(2);

  const end = node.commitTransaction(1n);
  const proposed = node.raft.status.lastIndex;
  const early = [...node.acks];
  const waiting = node.intake.unackedCount;
  node.raft.commit();

  expect(proposed).toBe(1);
  expect(early).toEqual([]);
  expect(waiting).toBe(1);
  expect(node.acks).toEqual([end]);
  expect(node.intake.unackedCount).toBe(0);
});

test('after four uncommitted entries, transactions are batched and proposed when those commit', async () => {
  const node = await leading(2);
  const ends = [1n, 2n, 3n, 4n, 5n, 6n].map((number) => node.commitTransaction(number));
  const before = { lastIndex: node.raft.status.lastIndex, unacked: node.intake.unackedCount };

  node.raft.commit();
  const after = { lastIndex: node.raft.status.lastIndex, acks: [...node.acks] };
  node.raft.commit();

  expect(before).toEqual({ lastIndex: 4, unacked: 6 });
  expect(after).toEqual({ lastIndex: 6, acks: [ends[3]] });
  expect(node.acks).toEqual([ends[3], ends[5]]);
});

test('after a burst one proposal is in flight, until two writers have been alone for a while', async () => {
  const node = await leading(2);
  let number = 0n;
  const proposedAtOnce = (writers: number) => {
    for (let writer = 0; writer < writers; writer += 1) node.commitTransaction(++number);
    const { lastIndex, commitIndex } = node.raft.status;
    while (node.intake.unackedCount > 0) node.raft.commit();
    return lastIndex - commitIndex;
  };

  const inFlight = [2, 3, 5, 2, 2, 2, 2, 2, 2, 2, 2, 2].map(proposedAtOnce);

  expect(inFlight).toEqual([2, 3, 4, 1, 1, 1, 1, 1, 1, 1, 2, 2]);
});

test('a transaction that the server executed without an ack is reported until it is acked (G2, H11)', async () => {
  const node = await leading(2);
  const executed = GtidSet.parse(`${serverUuid}:1-2`);
  node.commitTransaction(1n);
  node.commitTransaction(2n);

  const before = node.intake.passedWithoutAck(executed);
  const none = node.intake.passedWithoutAck(GtidSet.parse(`${serverUuid}:3-9`));
  node.raft.commit();

  expect(before).toEqual({ serverUuid, tag: '', number: 1n });
  expect(none).toBe(null);
  expect(node.acks).toHaveLength(1);
  expect(node.intake.passedWithoutAck(executed)).toBe(null);
});

test('withheld acks are sent as one, and count as unacked until then', async () => {
  const node = await leading(2);
  node.commitTransaction(1n);
  node.raft.commit();
  const first = node.acks.length;
  const release = node.intake.holdAcks();
  node.commitTransaction(2n);
  const end = node.commitTransaction(3n);
  node.raft.commit();

  expect(node.acks).toHaveLength(first);
  expect(node.intake.unackedCount).toBe(1);
  expect(node.intake.hasCommittedAcked(GtidSet.parse(`${serverUuid}:1`))).toBe(true);
  release();
  expect(node.acks.slice(first)).toEqual([end]);
  expect(node.intake.unackedCount).toBe(0);
  expect(node.intake.hasCommittedAcked(GtidSet.parse(`${serverUuid}:1-2`))).toBe(false);
  expect(node.intake.hasCommittedAcked(GtidSet.parse(`${serverUuid}:1-3`))).toBe(true);
});

test('an ack that is held when leadership ends is never sent (G7)', async () => {
  const node = await leading(2);
  const release = node.intake.holdAcks();
  node.commitTransaction(1n);
  node.raft.commit();
  node.raft.change({ role: 'follower', term: term(3) });
  release();

  expect(node.acks).toEqual([]);
});

test('a commit confirms leadership before its ack is sent, and only while this node leads (C8)', async () => {
  const node = await leading(2);
  node.rounds.length = 0;

  node.commitTransaction(1n);
  node.raft.commit();
  expect(node.rounds).toEqual(['proposing', 'proposed 1', 'committed 1 in 2 after 0 acks']);
  expect(node.acks).toHaveLength(1);

  node.commitTransaction(2n);
  node.rounds.length = 0;
  node.raft.change({ role: 'follower', term: term(3) });
  node.raft.commit();
  expect(node.rounds).toEqual([]);
});

test.for([
  ['deposed', { role: 'follower' as const, term: term(3) }],
  ['leader of another term', { role: 'leader' as const, term: term(4) }],
] as const)(
  'once %s nothing is acked or proposed any more, whatever commits (G7)',
  async ([, change]) => {
    const node = await leading(2);
    node.commitTransaction(1n);

    node.raft.change(change);
    node.raft.commit();
    node.raft.change({ role: 'leader', term: term(2) });
    node.commitTransaction(2n);

    expect(node.acks).toEqual([]);
    expect(node.raft.status.lastIndex).toBe(1);
  },
);

test('after stopAcks a commit that was waiting gets no ack (G7)', async () => {
  const node = await leading(2);
  node.commitTransaction(1n);

  node.intake.stopAcks();
  node.raft.commit();

  expect(node.acks).toEqual([]);
});

test('an intake that has met an errant write proposes no more, whoever leads (H10)', async () => {
  const node = await attached();
  node.commitTransaction(7n);
  node.raft.change({ role: 'leader', term: term(2) });

  const isProposing = node.intake.beginProposing(2);
  node.commitTransaction(8n);

  expect(isProposing).toBe(false);
  expect(node.errant).toEqual([`${serverUuid}:7`]);
  expect(node.raft.status.lastIndex).toBe(0);
});

test('an intake that stops with nothing un-acked guards again, and may propose in a later term', async () => {
  const node = await leading(2);
  node.commitTransaction(1n);
  node.raft.commit();

  node.intake.stopAcks();
  node.raft.change({ term: term(5) });
  node.intake.beginProposing(5);
  const end = node.commitTransaction(2n);
  node.raft.commit();

  expect(node.acks.at(-1)).toBe(end);
  expect(node.errant).toEqual([]);
});

test('while Raft has too much in flight the socket is paused, and nothing is lost or reordered', async () => {
  const node = await leading(2);
  node.raft.refusal = new TooManyInFlightError('full');
  const ends = [1n, 2n, 3n].map((number) => node.commitTransaction(number, 4_000_000));
  const paused = node.isPaused;
  const waiting = node.intake.unackedCount;

  node.raft.refusal = null;
  node.raft.change({ appliedIndex: logIndex(0), isTailDecided: true });
  const resumed = !node.isPaused;
  node.raft.commit();

  expect(paused).toBe(true);
  expect(waiting).toBe(3);
  expect(resumed).toBe(true);
  expect(node.acks).toEqual(ends.slice(-1));
});

test('a leader that cannot propose during a transfer reports it, so that its commits do not wait forever', async () => {
  const node = await leading(2);
  node.raft.refusal = new TransferringError();

  node.commitTransaction(1n);
  node.raft.refusal = null;
  node.raft.commit();

  expect(node.lost).toEqual([
    'a transaction could not be added to the Raft log, because a switchover is in progress',
  ]);
  expect(node.acks).toEqual([]);
});

test('a stream that is not understood is reported once, and the connection given up', async () => {
  const node = await leading(2);

  node.receive(packetOf(new Uint8Array(40)));
  node.receive(packetOf(new Uint8Array(40)));

  expect(node.lost).toHaveLength(1);
  expect(node.isClosed).toBe(true);
});

test('the end of the dump is reported; an intake that was closed reports nothing', async () => {
  const ended = await leading(2);
  const closed = await leading(2);

  ended.listener?.onEnd(new Error('connection reset'));
  closed.intake.close();
  closed.listener?.onEnd(null);

  expect(ended.lost).toEqual(['the binlog stream from MySQL ended: connection reset']);
  expect(closed.lost).toEqual([]);
});

test('the commit timings receive each transaction, and each ack before it is sent', async () => {
  const node = await leading(2);
  node.commitTransaction(1n);
  node.commitTransaction(2n);
  node.raft.commit(1);
  node.raft.commit(2);
  node.raft.change({ commitIndex: logIndex(2), persistedIndex: logIndex(2) });

  expect(node.reported).toEqual([
    'begin',
    'received, written at 1',
    'proposed 1 at 77 for 5',
    'received, written at 1',
    'proposed 2 at 77 for 5',
    'acking 1 after 0 acks',
    'acking 2 after 1 acks',
  ]);
});
