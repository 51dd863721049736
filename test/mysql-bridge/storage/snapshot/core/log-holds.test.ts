import { expect, test } from 'vitest';
import {
  isWithinLimits,
  joinReaders,
  MemberHolds,
  oldestHold,
  witnessHold,
} from '../../../../../mysql-bridge/storage/snapshot/core/log-holds.ts';
import { reportingPeer } from './reporting-peer.ts';

const away = [{ id: 'n2', reported: null }];
const log = { firstIndex: 6, commitIndex: 40 };
const sizes = { bytes: 11, bytesMax: 10, budgetBytes: 1e12 };
const cloning = reportingPeer('n2', 40, {
  fetching: {
    index: 30,
    donor: 'n3',
    bytes: 1,
    totalBytes: 8,
    bytesPerSecond: 1,
    stage: 'copying',
  },
});
const lagging = reportingPeer('n2', 40, {}, { appliedIndex: 10 });

test('a member that is away holds the log where it was last seen, or all of it', () => {
  const holds = new MemberHolds();
  expect(holds.observe(away, log)).toEqual([
    { by: 'n2, which is away', index: 5, isUnlimited: false },
  ]);

  expect(holds.observe([reportingPeer('n2', 40)], log)).toEqual([
    { by: 'n2', index: 40, isUnlimited: true },
  ]);

  expect(holds.observe(away, log)).toMatchObject([{ index: 40, isUnlimited: false }]);
});

test('beside a witness, the only other server holds the log past the limit', () => {
  const granted = (third: object) =>
    new MemberHolds()
      .observe([...away, reportingPeer('n3', 90, {}, third)], log)
      .filter((claim) => isWithinLimits(claim, sizes))
      .map(({ index }) => index);

  expect(granted({})).toEqual([90]);
  expect(granted({ mysqlVersion: '' })).toEqual([90, 5]);
});

test('beside an emptied node, the server that is away holds the log past the limit', () => {
  const claims = new MemberHolds().observe([...away, reportingPeer('n3', 0)], log);

  expect(claims).toContainEqual({ by: 'n2, the only other copy', index: 5, isUnlimited: true });
});

test('beside a node that waits for its clone, the server that is away holds the log past the limit', () => {
  const claims = new MemberHolds().observe(
    [...away, reportingPeer('n3', 90, {}, { hasData: false })],
    log,
  );

  expect(claims).toContainEqual({ by: 'n2, the only other copy', index: 5, isUnlimited: true });
});

test('the recipient of a clone holds only the log that it lacks', () => {
  expect(new MemberHolds().observe([cloning], log)).toMatchObject([{ index: 40 }]);
});

test('a member that has just started holds what it had, though it knows of no commit', () => {
  const started = reportingPeer('n2', 0, {}, { persistedIndex: 45 });

  expect(new MemberHolds().observe([started], log)).toMatchObject([{ index: 5 }]);
});

test('a member that answers and gets no further counts as absent after a minute', () => {
  const holds = new MemberHolds();

  const polls = Array.from(
    { length: 14 },
    () => holds.observe([reportingPeer('n2', 40)], log)[0]?.isUnlimited,
  );

  expect(polls.indexOf(false)).toBe(12);
});

test('a transfer holds the log through ten minutes without network, and not for ever', () => {
  const holds = new MemberHolds();
  const fetching = { index: 30, donor: 'n3', bytes: 1, totalBytes: 8, bytesPerSecond: 1 };
  holds.observe([reportingPeer('n2', 0, { fetching })], log);

  const polls = Array.from({ length: 200 }, () =>
    holds.observe(away, log).filter((claim) => isWithinLimits(claim, sizes)),
  );

  expect(polls[600 / 5]).toMatchObject([{ index: 30 }]);
  expect(polls.at(-1)).toEqual([]);
});

test('a member that catches up holds the log through ten minutes without network, and not for ever', () => {
  const holds = new MemberHolds();
  holds.observe([reportingPeer('n2', 20)], log);

  const polls = Array.from({ length: 200 }, () =>
    holds.observe(away, log).filter((claim) => isWithinLimits(claim, sizes)),
  );

  expect(polls[600 / 5]).toMatchObject([{ index: 20 }]);
  expect(polls.at(-1)).toEqual([]);
});

test.for([
  { when: 'during its clone', replies: [cloning] },
  { when: 'before its clone has caught up', replies: [cloning, lagging] },
])('a member that falls silent $when holds the log for ten minutes, and not for ever', (given) => {
  const holds = new MemberHolds();
  for (const reply of given.replies) holds.observe([reply], log);

  const polls = Array.from({ length: 200 }, () =>
    holds.observe(away, log).filter((claim) => isWithinLimits(claim, sizes)),
  );

  expect(polls[600 / 5]).toMatchObject([{ index: 40 }]);
  expect(polls.at(-1)).toEqual([]);
});

test.for([
  { past: 'was never cloned', replies: [lagging] },
  { past: 'had caught up since its clone', replies: [cloning, reportingPeer('n2', 40), lagging] },
])('the byte limit applies to an absent member whose server lagged, and $past', (given) => {
  const holds = new MemberHolds();
  for (const reply of given.replies) holds.observe([reply], log);

  expect(holds.observe(away, log)).toMatchObject([{ isUnlimited: false }]);
});

test('the byte limit applies to an absent member that had kept up under load, or had stalled', () => {
  const keptUp = new MemberHolds();
  keptUp.observe([reportingPeer('n2', 39)], log);
  keptUp.observe([reportingPeer('n2', 89)], { ...log, commitIndex: 90 });
  const stalled = new MemberHolds();
  for (let poll = 0; poll < 14; poll += 1) stalled.observe([reportingPeer('n2', 20)], log);

  for (const holds of [keptUp, stalled])
    expect(holds.observe(away, log)).toMatchObject([{ isUnlimited: false }]);
});

test('a snapshot holds the log until its recipient has installed it, even while it reports no download', () => {
  const holds = new MemberHolds();
  const fetching = { index: 30, donor: 'n3', bytes: 1, totalBytes: 8, bytesPerSecond: 1 };
  const heldAt = (index: number) =>
    holds.observe([reportingPeer('n2', index)], log).map((claim) => claim.index);
  holds.observe([reportingPeer('n2', 0, { fetching })], log);

  expect([heldAt(0), heldAt(0), heldAt(35)]).toEqual([[0, 30], [0, 30], [35]]);
});

test('beyond the byte limit the log is kept only for members that make progress, and on a full disk for none', () => {
  const claim = { by: 'n2', index: 1, isUnlimited: false };

  expect(isWithinLimits(claim, { ...sizes, bytes: 10 })).toBe(true);
  expect(isWithinLimits(claim, sizes)).toBe(false);
  expect(isWithinLimits({ ...claim, isUnlimited: true }, sizes)).toBe(true);
  expect(isWithinLimits({ ...claim, isUnlimited: true }, { ...sizes, budgetBytes: 10 })).toBe(
    false,
  );
});

test('the newest position of a reader counts for three days', () => {
  const at = (day: number) => ({
    name: 'replica 7',
    index: day,
    seenAt: `2030-01-0${day}T00:00:00.000Z`,
  });

  const on = (day: number, confirmed = day) => ({
    nowMs: Date.parse(at(day).seenAt),
    confirmedMs: Date.parse(at(confirmed).seenAt),
  });

  expect(joinReaders([at(1), at(3), at(2)], on(5))).toEqual([at(3)]);
  expect(joinReaders([at(3)], on(6))).toEqual([]);
  expect(joinReaders([at(3)], on(9, 3))).toEqual([at(3)]);
  expect(joinReaders([at(9), at(2)], on(3))).toEqual([at(2)]);
  expect(joinReaders([at(9)], on(3))).toEqual([{ ...at(9), seenAt: at(3).seenAt }]);
});

test.each([
  [{}, 7],
  [{ granted: [] }, 9],
  [{ logBytes: 10 }, 0],
  [{ everyLogBytes: 0 }, 0],
])('with %j the log may be compacted up to %i', (facts, index) => {
  const holds = { own: [{ by: 'a snapshot', index: 9 }], granted: [{ by: 'n2', index: 7 }] };

  expect(oldestHold({ logBytes: 11, everyLogBytes: 10, ...holds, ...facts })).toMatchObject({
    index,
  });
});

const [ample, short] = [
  { logBytes: 100, freeBytes: 101 },
  { logBytes: 100, freeBytes: 99 },
];

test.each([ample, short])('a witness with %j keeps what a member that is away lacks', (disk) => {
  const holds = new MemberHolds();
  holds.observe([reportingPeer('n2', 40)], log);
  const peers = [reportingPeer('n1', 900, {}, { firstIndex: 800 }), ...away];

  expect(witnessHold(peers, holds.observe(peers, log), disk)).toEqual({
    by: 'n2, which is away',
    index: 40,
  });
});

test('a witness keeps what the servers keep for a consumer only while half of its space is free', () => {
  const peers = [900, 850].map((index, at) =>
    reportingPeer(`n${at + 1}`, index, {}, { firstIndex: 11 }),
  );
  const claims = new MemberHolds().observe(peers, log);

  expect([ample, short].map((disk) => witnessHold(peers, claims, disk).index)).toEqual([10, 850]);
});
