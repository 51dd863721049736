import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { BytesError, concatBytes } from '../../../base/bytes.ts';
import { SystemClock } from '../../../base/clock.ts';
import { feedLog } from '../../../node/backup/log-feed.ts';
import {
  encodeFrames,
  encodeWatermark,
  FrameCutter,
  type LogFrame,
} from '../../../node/backup/log-frames.ts';
import { logIndex } from '../../../raft/core/types.ts';
import { NotLeaderError } from '../../../raft/errors.ts';
import { buildLog, steps } from '../../mysql-bridge/replication/ledger/log-arbitrary.ts';
import { ArrayRaft } from '../../support/array-raft.ts';

const mark = { index: logIndex(9), atMs: 1_800_000_000_000 };

test('frames come out as they went in, however the stream is cut', async () => {
  await fc.assert(
    fc.property(steps, fc.array(fc.integer({ min: 1, max: 200 })), (plan, cuts) => {
      const { entries } = buildLog(plan);
      const bytes = concatBytes([encodeFrames(entries), encodeWatermark(mark)]);
      const cutter = new FrameCutter();
      const found: LogFrame[] = [];
      let at = 0;
      for (const length of [...cuts, bytes.length]) {
        found.push(...cutter.push(bytes.subarray(at, at + length)));
        at += length;
      }
      const sent = entries.map((entry) => ({
        kind: 'entry' as const,
        entry,
        bytes: encodeFrames([entry]),
      }));
      expect(found).toEqual([...sent, { kind: 'mark', mark }]);
      expect(cutter.pendingBytes).toBe(0);
    }),
  );
});

test('a frame with any bit changed is refused, or not whole yet', () => {
  const { entries } = buildLog([
    { kind: 'transaction', server: '11111111-1111-1111-1111-111111111111', fragments: 1 },
  ]);
  const bytes = encodeFrames(entries);
  for (let bit = 0; bit < bytes.length * 8; bit += 1) {
    const changed = bytes.slice();
    changed[bit >> 3] = (changed[bit >> 3] ?? 0) ^ (1 << (bit & 7));
    let frames: readonly LogFrame[] = [];
    try {
      frames = new FrameCutter().push(changed);
    } catch (thrown) {
      expect(thrown).toBeInstanceOf(BytesError);
    }
    expect(frames).toEqual([]);
  }
});

/** Collects the frames that a backup receives, until `enough` returns true. */
async function feed(
  raft: ArrayRaft,
  isFollowed: boolean,
  enough: (frames: readonly LogFrame[]) => boolean,
): Promise<readonly LogFrame[]> {
  const stop = new AbortController();
  const request = { first: logIndex(1), isFollowed, clock: new SystemClock(), signal: stop.signal };
  const cutter = new FrameCutter();
  const frames: LogFrame[] = [];
  for await (const bytes of feedLog(raft, request)) {
    frames.push(...cutter.push(bytes));
    if (enough(frames)) break;
  }
  return frames;
}

test("only committed entries are sent, and a watermark once they reach the leader's commit index", async () => {
  const { entries } = buildLog([{ kind: 'new-term' }, { kind: 'new-term' }, { kind: 'new-term' }]);
  const raft = new ArrayRaft(entries);
  raft.commit(1);
  // This follower knows of one commit, and its leader of two.
  let asked = 0;
  raft.readIndexOfLeader = () => {
    asked += 1;
    if (asked === 1) return Promise.reject(new NotLeaderError(null));
    setImmediate(() => raft.commit(2));
    return Promise.resolve(logIndex(2));
  };
  const frames = await feed(raft, false, () => false);
  expect(frames.map(({ kind }) => kind)).toEqual(['entry', 'entry', 'mark']);
  expect(asked).toBe(2);
});

test('a continuous backup receives later commits', async () => {
  const { entries } = buildLog([{ kind: 'new-term' }, { kind: 'new-term' }]);
  const raft = new ArrayRaft(entries);
  raft.commit(1);
  const frames = await feed(raft, true, (sent) => {
    if (sent.at(-1)?.kind === 'mark') raft.commit(2);
    return sent.filter(({ kind }) => kind === 'entry').length === 2;
  });
  expect(frames.map(({ kind }) => kind)).toEqual(['entry', 'mark', 'entry']);
});
