import { expect, test } from 'vitest';
import {
  RelayWindow,
  relayStepBytes,
} from '../../../../mysql-bridge/replication/replay/relay-window.ts';

const quarterStep = new Uint8Array(relayStepBytes / 4);

/** `sizes` count quarter steps. Returns the transaction that is awaited after each, or 0. */
function awaitedAfter(sizes: readonly number[]): readonly number[] {
  const window = new RelayWindow();
  return sizes.flatMap((size, at) => {
    const gtid = {
      serverUuid: 'aaaaaaaa-0000-0000-0000-000000000001',
      tag: '',
      number: BigInt(at + 1),
    };
    return Array.from({ length: size }, (_, fragment) => {
      const awaited = window.sent({ gtid, events: quarterStep, isFinal: fragment === size - 1 });
      return Number(awaited?.number ?? 0);
    });
  });
}

test('after each step, the feed waits for the end of the step before', () => {
  expect(awaitedAfter(Array(12).fill(1))).toEqual([0, 0, 0, 0, 0, 0, 0, 4, 0, 0, 0, 8]);
});

test('a transaction that is larger than the window is sent whole', () => {
  expect(awaitedAfter([4, 9, 4])).toEqual([...Array(12).fill(0), 1, 0, 0, 0, 2]);
});
