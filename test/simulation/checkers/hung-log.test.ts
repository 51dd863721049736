import { expect, test } from 'vitest';
import { defaultRaftTimings } from '../../../raft/core/config.ts';
import { term } from '../../../raft/core/types.ts';
import type { LogBatch } from '../../../raft/log-store.ts';
import { batch } from '../../log-store/support.ts';
import { HungLog } from './hung-log.ts';
import type { RaftView } from './raft-checker.ts';
import { recordingSink } from './support.ts';

const manyTicks = 10 * defaultRaftTimings.electionTicksMax;

/** Returns the rules that a node breaks if its pending write is `writeAt(tick)`. */
function rulesBrokenBy(
  role: 'leader' | 'follower',
  writeAt: (tick: number) => LogBatch | null,
): readonly string[] {
  const { sink, broken } = recordingSink();
  const checker = new HungLog(sink);
  const disk: { writeUnderWay: LogBatch | null } = { writeUnderWay: null };
  const node = { id: 'n1', status: { role, term: term(1) }, disk } as unknown as RaftView;
  for (let tick = 0; tick < manyTicks; tick += 1) {
    disk.writeUnderWay = writeAt(tick);
    checker.stepped(node, { kind: 'tick' }, []);
  }
  return [...new Set(broken)];
}

test('a leader that goes on while one write does not end breaks R11', () => {
  const write = batch({});
  expect(rulesBrokenBy('leader', () => write)).toEqual(['R11']);
});

test('a follower may wait for its disk, and a leader may be busy with consecutive writes', () => {
  const write = batch({});
  expect(rulesBrokenBy('follower', () => write)).toEqual([]);
  const writes = Array.from({ length: manyTicks }, () => batch({}));
  expect(rulesBrokenBy('leader', (tick) => writes[tick - (tick % 50)] ?? null)).toEqual([]);
  expect(rulesBrokenBy('leader', (tick) => (tick % 50 === 0 ? null : write))).toEqual([]);
});
