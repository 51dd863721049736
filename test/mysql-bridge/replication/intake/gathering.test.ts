import { expect, test } from 'vitest';
import { Gathering } from '../../../../mysql-bridge/replication/intake/gathering.ts';

/** Whether a transaction waits during the last of these rounds, each with this many entries. */
function waitsAfter(roundsMs: readonly number[], entries = 8): boolean {
  const gathering = new Gathering();
  let [commitIndex, nowMs, isWaiting] = [0, 0, false];
  for (const ms of roundsMs) {
    const lastIndex = commitIndex + entries;
    isWaiting = gathering.shouldWait({ lastIndex, commitIndex }, nowMs);
    nowMs += ms;
    commitIndex = lastIndex;
    expect(gathering.shouldWait({ lastIndex, commitIndex }, nowMs)).toBe(false);
    // The time between two rounds belongs to neither.
    nowMs += 50;
  }
  return isWaiting;
}

const rounds = (count: number, ms: number): number[] => Array(count).fill(ms);

test('with quick rounds, only a busy primary gathers', () => {
  expect([waitsAfter(rounds(400, 2)), waitsAfter(rounds(400, 2), 3)]).toEqual([true, false]);
});

test('a primary stops gathering only while all of its rounds are long', () => {
  expect(waitsAfter(rounds(100, 30))).toBe(true);
  expect(waitsAfter(rounds(400, 30))).toBe(false);
  expect(waitsAfter([...rounds(400, 30), 2, 30])).toBe(true);
});

test('long rounds that overlap do not look quick', () => {
  const gathering = new Gathering();
  const waits = Array.from({ length: 20_000 }, (_, ms) =>
    gathering.shouldWait({ lastIndex: ms, commitIndex: Math.max(0, ms - 30) }, ms),
  );
  expect(waits.slice(10_000)).not.toContain(true);
});
