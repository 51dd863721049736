import { expect, test } from 'vitest';
import { type Entry, EntryKind } from '../../../raft/core/entry.ts';
import { encodeMembership } from '../../../raft/core/membership-codec.ts';
import { logIndex, term } from '../../../raft/core/types.ts';
import { Ledger } from './ledger.ts';
import { MemberChanges } from './member-changes.ts';
import type { RaftView } from './raft-checker.ts';
import { membershipOf, recordingSink } from './support.ts';

function configuration(index: number, ...ids: readonly string[]): Entry {
  const payload = encodeMembership(membershipOf(...ids));
  return { term: term(2), index: logIndex(index), kind: EntryKind.membership, payload };
}

/** Returns the rules that a node breaks by considering itself removed, or not. */
function rulesBrokenBy(
  id: string,
  isRemoved: boolean,
  { membershipIndex = 0, committed = [] as readonly Entry[] } = {},
): readonly string[] {
  const { sink, broken } = recordingSink();
  const ledger = new Ledger(sink, () => undefined);
  const checker = new MemberChanges(sink, ledger, membershipOf('n1', 'n2', 'n3'));
  for (const entry of committed) checker.committed(entry);
  const status = { isRemoved, membershipIndex, role: 'follower' };
  checker.stepped({ id, status } as unknown as RaftView, { kind: 'tick' }, []);
  return broken;
}

test('a node that considers itself removed while it is a committed member breaks I11', () => {
  expect(rulesBrokenBy('n2', true)).toEqual(['I11']);
});

test('a non-member may consider itself removed, and a member may consider itself a member', () => {
  expect(rulesBrokenBy('n4', true)).toEqual([]);
  expect(rulesBrokenBy('n2', false)).toEqual([]);
});

test('a new member may consider itself removed until it reaches the entry that adds it', () => {
  const committed = [configuration(5, 'n1', 'n2', 'n3'), configuration(8, 'n1', 'n2', 'n3', 'n4')];
  expect(rulesBrokenBy('n4', true, { membershipIndex: 3, committed })).toEqual([]);
  expect(rulesBrokenBy('n4', true, { membershipIndex: 8, committed })).toEqual(['I11']);
});
