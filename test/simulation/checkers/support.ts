import { type Membership, voterMember } from '../../../raft/core/membership.ts';
import { nodeId } from '../../../raft/core/types.ts';
import type { ViolationSink } from './raft-checker.ts';

// Support for the tests of the checkers.

/** Keeps the rules that were found broken. */
export function recordingSink(): {
  readonly sink: ViolationSink;
  readonly broken: readonly string[];
} {
  const broken: string[] = [];
  const check = (claim: boolean, rule: string): void => {
    if (!claim) broken.push(rule);
  };
  return { sink: { nowUs: 0, check }, broken };
}

export function membershipOf(...ids: readonly string[]): Membership {
  return { incoming: ids.map((id) => voterMember(nodeId(id))), outgoing: [] };
}
