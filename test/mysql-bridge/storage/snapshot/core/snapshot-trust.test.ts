import { expect, test } from 'vitest';
import {
  isUntrusted,
  joinSuspicions,
  startingSnapshot,
} from '../../../../../mysql-bridge/storage/snapshot/core/snapshot-trust.ts';
import { label } from './reporting-peer.ts';

const trusted = [label(10), label(20)];
const fault = { isLogWhole: true, isFresh: true, builtFrom: null };

test('after a fault that was found at once a server begins from the newest snapshot', () => {
  expect(startingSnapshot(trusted, fault)).toEqual(label(20));
  expect(startingSnapshot([], fault)).toBeNull();
});

test('a whole log is preferred to snapshots that may have the fault', () => {
  expect(startingSnapshot(trusted, { ...fault, isFresh: false })).toBeNull();
  expect(startingSnapshot(trusted, { ...fault, builtFrom: 20 })).toEqual(label(10));
  expect(startingSnapshot(trusted, { ...fault, builtFrom: 10 })).toBeNull();
});

test('a compacted log alone cannot rebuild a server', () => {
  expect(startingSnapshot(trusted, { ...fault, isLogWhole: false, isFresh: false })).toEqual(
    label(20),
  );
  expect(startingSnapshot([], { ...fault, isLogWhole: false })).toBe('none-fits');
});

test("a node's snapshots are untrusted up to the latest time that was reported for it", () => {
  const suspicions = joinSuspicions([{ n2: label(1).takenAt }, { n2: '2029-01-01T00:00:00.000Z' }]);

  expect(isUntrusted(label(10), suspicions)).toBe(true);
  expect(isUntrusted({ ...label(10), takenAt: '2030-01-02T12:00:00.001Z' }, suspicions)).toBe(
    false,
  );
  expect(isUntrusted(label(10, 'constructor'), suspicions)).toBe(false);
});
