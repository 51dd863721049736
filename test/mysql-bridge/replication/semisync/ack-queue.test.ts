import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { BinlogPosition } from '../../../../mysql-bridge/formats/binlog/position.ts';
import {
  type AckEffect,
  AckQueue,
  type AckQueueInput,
} from '../../../../mysql-bridge/replication/semisync/ack-queue.ts';
import { logIndex, term } from '../../../../raft/core/types.ts';

type ReceivedInput = Extract<AckQueueInput, { kind: 'received' }>;

const own = 5;

describe('an ack is sent for what is committed, and for nothing else (G1)', () => {
  test('a commit releases all received transactions up to it with one ack', () => {
    const queue = newQueue();
    queue.step(received(1));
    queue.step(received(2));
    queue.step(received(3));

    expect(queue.step(committed(2))).toEqual([ack(2)]);
    expect(queue.step(committed(3))).toEqual([ack(3)]);
    expect(queue.pendingCount).toBe(0);
  });

  test('a transaction that is reported after its commit is acked at once', () => {
    const queue = newQueue();
    queue.step(committed(7));

    expect(queue.step(received(7))).toEqual([ack(7)]);
  });

  test('the same commit twice, or an older one, sends nothing', () => {
    const queue = newQueue();
    queue.step(received(1));
    queue.step(committed(1));

    expect(queue.step(committed(1))).toEqual([]);
    expect(queue.step(committed(0))).toEqual([]);
  });

  test('a transaction nobody waits for is not acked', () => {
    const queue = newQueue();
    queue.step(received(1, { needsAck: false }));

    expect(queue.step(committed(1))).toEqual([]);
  });

  test('a transaction that needs no ack still holds back later ones', () => {
    const queue = newQueue();
    queue.step(received(9, { needsAck: false }));
    queue.step({ ...received(3), position: at('binlog.000002', 4) });

    expect(queue.step(committed(8))).toEqual([]);
    expect(queue.step(committed(9))).toHaveLength(1);
  });

  test('files are ordered as they came, whatever their names (H35)', () => {
    const queue = newQueue();
    queue.step({ ...received(1), position: at('binlog.999999', 900) });
    queue.step({ ...received(2), position: at('binlog.1000000', 200) });

    expect(queue.step(committed(1))).toEqual([{ kind: 'ack', position: at('binlog.999999', 900) }]);
    expect(queue.step(committed(2))).toEqual([
      { kind: 'ack', position: at('binlog.1000000', 200) },
    ]);
  });
});

describe('nothing is sent once the leadership ended (G7)', () => {
  test.each<[string, AckQueueInput]>([
    ['the leadership ended', { kind: 'leadership-ended' }],
    ['a commit of a higher term', committed(0, own + 1)],
    ['a transaction proposed in a higher term', received(2, { inTerm: own + 1 })],
    ['a transaction proposed in a lower term', received(2, { inTerm: own - 1 })],
  ])('%s shuts the queue for ever', (_, input) => {
    const queue = newQueue();
    queue.step(received(1));

    expect(queue.step(input)).toEqual([]);

    expect(queue.isOpen).toBe(false);
    expect(queue.step(committed(9))).toEqual([]);
    expect(queue.step(received(2))).toEqual([]);
    expect(queue.pendingCount).toBe(0);
  });

  test('a commit of an earlier term counts for nothing', () => {
    const queue = newQueue();
    queue.step(received(1));

    expect(queue.step(committed(9, own - 1))).toEqual([]);
    expect(queue.isOpen).toBe(true);
  });
});

describe('memory is bounded', () => {
  test('when full, the newest two share an ack', () => {
    const queue = new AckQueue({ term: term(own), pendingMax: 2 });
    for (const index of [1, 2, 3, 4]) queue.step(received(index));

    expect(queue.pendingCount).toBe(2);
    expect(queue.step(committed(1))).toEqual([ack(1)]);
    expect(queue.step(committed(3))).toEqual([]);
    expect(queue.step(committed(4))).toEqual([ack(4)]);
  });
});

test('any history gives the acks of a naive model', async () => {
  const inputs = fc.array(
    fc.oneof(
      {
        weight: 10,
        arbitrary: fc
          .tuple(fc.integer({ min: 1, max: 30 }), fc.boolean(), fc.constantFrom(own, own, own, 4))
          .map(([index, needsAck, inTerm]) => received(index, { needsAck, inTerm })),
      },
      {
        weight: 10,
        arbitrary: fc
          .tuple(fc.nat(30), fc.constantFrom(own, own, own, own - 1, own + 1))
          .map(([index, inTerm]) => committed(index, inTerm)),
      },
      { weight: 1, arbitrary: fc.constant<AckQueueInput>({ kind: 'leadership-ended' }) },
    ),
    { maxLength: 40 },
  );
  await fc.assert(
    fc.property(inputs, (history) => {
      const numbered = history.map((input, sequence) =>
        input.kind === 'received' ? { ...input, position: at('binlog.000001', sequence) } : input,
      );
      const queue = newQueue();

      const effects = numbered.map((input) => queue.step(input));

      expect(effects).toEqual(naiveAcks(numbered));
    }),
    { numRuns: 500 },
  );
});

/** A naive model, which reads the whole history at every step. */
function naiveAcks(history: readonly AckQueueInput[]): AckEffect[][] {
  let lastAcked: BinlogPosition | null = null;
  return history.map((_, now) => {
    const seen = history.slice(0, now + 1);
    const isOver = seen.some(
      (input) =>
        input.kind === 'leadership-ended' ||
        (input.kind === 'committed' && input.term > own) ||
        (input.kind === 'received' && input.term !== own),
    );
    if (isOver) return [];
    const commitIndex = Math.max(
      0,
      ...seen.map((input) =>
        input.kind === 'committed' && input.term === own ? input.commitIndex : 0,
      ),
    );
    const transactions = seen.filter((input) => input.kind === 'received');
    const firstOpen = transactions.findIndex(({ lastIndex }) => lastIndex > commitIndex);
    const prefix = transactions.slice(0, firstOpen === -1 ? undefined : firstOpen);
    const highest = prefix.findLast(({ needsAck }) => needsAck)?.position;
    if (highest === undefined || highest === lastAcked) return [];
    lastAcked = highest;
    return [{ kind: 'ack', position: highest }];
  });
}

function newQueue(): AckQueue {
  return new AckQueue({ term: term(own) });
}

function received(
  index: number,
  { needsAck = true, inTerm = own }: { needsAck?: boolean; inTerm?: number } = {},
): ReceivedInput {
  return {
    kind: 'received',
    position: at('binlog.000001', index * 100),
    lastIndex: logIndex(index),
    term: term(inTerm),
    needsAck,
  };
}

function committed(index: number, inTerm = own): AckQueueInput {
  return { kind: 'committed', commitIndex: logIndex(index), term: term(inTerm) };
}

function ack(index: number): AckEffect {
  return { kind: 'ack', position: at('binlog.000001', index * 100) };
}

function at(file: string, offset: number): BinlogPosition {
  return { file, offset: BigInt(offset) };
}
