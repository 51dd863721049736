import { expect, test } from 'vitest';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { WayBackLag } from '../../../node/status/way-back-lag.ts';

const old = 'aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa';
const node = 'bbbbbbbb-bbbb-bbbb-bbbb-bbbbbbbbbbbb';
const cutover = { sourceGtids: `${old}:1-50`, clusterGtids: `${node}:1-10` };

function sample(seconds: number, applied: number, committed: number, own = 50) {
  return {
    nowMs: 1000 * seconds,
    executed: GtidSet.parse(`${old}:1-${own},${node}:11-${applied}`),
    committed: GtidSet.parse(`${node}:1-${committed}`),
    isReadOnly: true,
  };
}

test('the lag is the age of the oldest commit that the old server lacks', () => {
  const lag = new WayBackLag();
  lag.take(cutover, sample(0, 12, 20));
  lag.take(cutover, sample(30, 15, 30));
  expect(lag.take(cutover, sample(60, 25, 40))).toEqual({
    lag: { seconds: 30, transactions: 15 },
    fault: null,
  });
});

test('an old server counts as stopped only if it has something to apply', () => {
  const lag = new WayBackLag();
  for (const seconds of [0, 100])
    expect(lag.take(cutover, sample(seconds, 12, 12)).fault).toBeNull();
  expect(lag.take(cutover, sample(102, 12, 13)).fault).toBeNull();
  expect(lag.take(cutover, sample(130, 12, 13)).fault).toContain('applied nothing for 30 s');
});

test('a write at the old server is reported with its GTID', () => {
  expect(new WayBackLag().take(cutover, sample(0, 12, 12, 51)).fault).toContain(`${old}:51`);
});
