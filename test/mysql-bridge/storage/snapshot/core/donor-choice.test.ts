import { expect, test } from 'vitest';
import { distrustOf } from '../../../../../mysql-bridge/consistency/repair/core/data-states.ts';
import type {
  CloneCriteria,
  SnapshotCriteria,
} from '../../../../../mysql-bridge/storage/snapshot/core/donor-choice.ts';
import {
  chooseCloneDonor,
  chooseDonation,
} from '../../../../../mysql-bridge/storage/snapshot/core/donor-choice.ts';
import type { SnapshotPeer } from '../../../../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import { label, reportingPeer } from './reporting-peer.ts';

const leader = reportingPeer('n1', 50, { held: [label(10), label(30, 'n1')] }, { isLeader: true });
const follower = reportingPeer('n2', 50, { held: [label(10), label(20)] });
const away = { id: 'n2', reported: null };

test.each<[string, SnapshotPeer, Partial<SnapshotCriteria>, string | null]>([
  ['the newest of a follower', follower, {}, 'n2 20'],
  ["the leader's, where no other fits", follower, { from: 21 }, 'n1 30'],
  ['none behind what was offered', follower, { to: 19 }, 'n2 10'],
  ['the rest of what is begun', follower, { partial: label(10) }, 'n2 10'],
  ['that rest from another node', away, { partial: label(10) }, 'n1 10'],
  ['nothing while its donor may return', away, { partial: label(20) }, null],
  ['another one when it does not', away, { partial: label(20), waitsForDonor: false }, 'n1 30'],
  ['no suspect one for a server', follower, { isTrusted: () => false }, null],
])('a node fetches %s', (_, other, request, chosen) => {
  const usual = {
    from: 0,
    to: 50,
    isTrusted: () => true,
    partial: null,
    waitsForDonor: true,
  };

  const donation = chooseDonation([leader, other], { ...usual, ...request });

  expect(donation && `${donation.donor} ${donation.snapshot.index}`).toBe(chosen);
});

const primary = reportingPeer('n1', 50, {}, { isPrimary: true, isReplica: false });

test.each<[string, SnapshotPeer, Partial<CloneCriteria>, string]>([
  ['a replica before the primary', follower, {}, 'n2'],
  ['the primary without a replica', away, {}, 'n1'],
  ['the primary after the replica has failed', follower, { failed: new Set(['n2']) }, 'n1'],
  [
    'the primary before a replica in doubt',
    reportingPeer('n2', 50, {}, { distrust: distrustOf('in-doubt') }),
    {},
    'n1',
  ],
  ['the primary for a reseed', follower, { onlyFrom: 'n1' }, 'n1'],
  [
    'nobody while the replica is busy',
    reportingPeer('n2', 50, { clonedBy: 'n4' }),
    {},
    'n2 is busy',
  ],
  [
    'the replica that it was cloning before a restart',
    reportingPeer('n2', 50, { clonedBy: 'n4' }),
    { recipient: 'n4' },
    'n2',
  ],
  ['nobody of another series', follower, { mysqlVersion: '8.4.6' }, 'no healthy node can'],
  [
    'nobody with a newer MySQL',
    follower,
    { mysqlVersion: '9.7.3' },
    'no .* MySQL 9.7.4 or a later 9.7',
  ],
])('a node clones %s', (_, other, request, expected) => {
  const usual = { mysqlVersion: '9.7.4', onlyFrom: null, failed: new Set<string>() };

  const choice = chooseCloneDonor([primary, other], { ...usual, ...request });

  expect('donor' in choice ? choice.donor : choice.obstacle).toMatch(new RegExp(`^${expected}`));
  expect('donor' in choice).toBe(/^n\d$/.test(expected));
});

test('a damaged primary is cloned only after a replica in doubt', () => {
  const damaged = reportingPeer(
    'n1',
    50,
    {},
    { isPrimary: true, isReplica: false, distrust: distrustOf('damaged') },
  );
  const inDoubt = reportingPeer('n2', 50, {}, { distrust: distrustOf('in-doubt') });
  const criteria = { mysqlVersion: '9.7.4', onlyFrom: null, failed: new Set<string>() };

  expect(chooseCloneDonor([damaged, inDoubt], criteria)).toEqual({ donor: 'n2' });
});

test('MySQL 8.0.40 asks 8.0.33 for a snapshot, unless it can clone another node', () => {
  const old = reportingPeer('n2', 50, {}, { mysqlVersion: '8.0.33' });
  const recent = reportingPeer('n3', 50, {}, { mysqlVersion: '8.0.37' });
  const criteria = { mysqlVersion: '8.0.40', onlyFrom: null, failed: new Set<string>() };

  expect(chooseCloneDonor([old], criteria)).toEqual({ donor: 'n2', needsSnapshot: true });
  expect(chooseCloneDonor([old, recent], criteria)).toEqual({ donor: 'n3' });
});
