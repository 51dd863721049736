import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { concatBytes } from '../../base/bytes.ts';
import { frame, frameKind, unframe } from '../../log-store/frame-codec.ts';
import {
  decodeDurableMark,
  decodeIdentity,
  durableMarkLength,
  encodeDurableMark,
  encodeIdentity,
  membershipIndexesMax,
  readState,
  readTermRun,
  writeState,
  writeTermRun,
} from '../../log-store/meta-codec.ts';
import { entryKey, entryKeyIndex } from '../../log-store/migration/level-keys.ts';
import { decodeRecord, encodeRecord } from '../../log-store/record-codec.ts';
import { decodeCheckpoint, decodeSegment } from '../../log-store/segments/checkpoint-codec.ts';
import { EntryKind } from '../../raft/core/entry.ts';
import { logIndex, nodeId, term } from '../../raft/core/types.ts';
import { anyShare } from '../support/any-share.ts';

const integers = fc.nat(Number.MAX_SAFE_INTEGER);
const indexes = integers.map((value) => logIndex(Math.max(1, value)));
const terms = integers.map(term);
const checksums = fc.nat(0xffff_ffff);
const entries = fc.record({
  term: terms,
  index: indexes,
  kind: fc.constantFrom(...Object.values(EntryKind)),
  payload: fc.uint8Array({ maxLength: 200 }),
});

test('a record decodes to its entry and its checksums', async () => {
  await fc.assert(
    fc.property(entries, checksums, (entry, previousChecksum) => {
      const { buffers, checksum } = encodeRecord(entry, previousChecksum);
      const bytes = concatBytes(buffers);

      expect(decodeRecord(bytes, entry.index)).toEqual({
        kind: 'record',
        record: { entry, checksum, previousChecksum },
      });
    }),
  );
});

test('a record with any bit flipped or any part cut off is damaged, with a reason', async () => {
  await fc.assert(
    fc.property(entries, anyShare, fc.nat(7), (entry, share, bit) => {
      const bytes = concatBytes(encodeRecord(entry, 7).buffers);
      const at = Math.round(share * (bytes.length - 1));
      const flipped = bytes.map((byte, offset) => (offset === at ? byte ^ (1 << bit) : byte));

      for (const damaged of [flipped, bytes.subarray(0, at), Uint8Array.of(...bytes, 0)]) {
        expect(decodeRecord(damaged, entry.index).kind).toBe('damaged');
      }
    }),
  );
});

test('no input makes a decoder throw', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 100 }), (bytes) => {
      expect(decodeRecord(bytes, logIndex(1)).kind).toBe('damaged');
      for (const decode of [decodeCheckpoint, decodeIdentity, decodeSegment, decodeDurableMark]) {
        expect(decode(bytes)).toBeNull();
      }
    }),
  );
});

test('records of state, identity, term and mark give back what was put in', async () => {
  const states = fc.record({
    sequence: integers,
    hardState: fc.record({
      term: terms,
      votedFor: fc.option(fc.constantFrom(nodeId('n1'), nodeId('a-longer-name'))),
    }),
    firstIndex: indexes,
    lastIndex: indexes,
    lastChecksum: checksums,
    membershipIndexes: fc.array(indexes, { maxLength: membershipIndexesMax }),
  });
  const text = fc.string({ unit: 'grapheme', maxLength: 40 });
  const identities = fc.record({ formatVersion: fc.nat(9), clusterId: text, nodeId: text });
  const runs = fc.record({ term: terms, firstIndex: indexes });
  const marks = fc.record({ sequence: integers, term: terms, lastIndex: indexes });
  await fc.assert(
    fc.property(states, identities, runs, marks, (state, identity, run, mark) => {
      const framedState = frame(frameKind.state, (body) => writeState(body, state));
      expect(unframe(framedState, frameKind.state, readState)).toEqual(state);
      expect(decodeIdentity(encodeIdentity(identity))).toEqual(identity);
      const framedRun = frame(frameKind.termRun, (body) => writeTermRun(body, run));
      expect(unframe(framedRun, frameKind.termRun, readTermRun)).toEqual(run);
      expect(decodeDurableMark(encodeDurableMark(mark))).toEqual(mark);
      expect(encodeDurableMark(mark).length).toBe(durableMarkLength);
      // One kind is not taken for another.
      expect(decodeDurableMark(framedRun)).toBeNull();
    }),
  );
});

test('keys sort as their indexes do', async () => {
  await fc.assert(
    fc.property(indexes, indexes, (left, right) => {
      expect(Math.sign(Buffer.compare(entryKey(left), entryKey(right)))).toBe(
        Math.sign(left - right),
      );
      expect(entryKeyIndex(entryKey(left))).toBe(left);
    }),
  );
});
