import type { Member } from './membership.ts';
import type { NodeId } from './types.ts';

/** One difference between a configuration and the next. */
export type MemberChange =
  | { readonly kind: 'add'; readonly member: Member }
  /** Changes the kind, the address or the promotion of a member. */
  | { readonly kind: 'update'; readonly member: Member }
  | { readonly kind: 'remove'; readonly id: NodeId };

export interface ChangeRequest {
  readonly changeId: number;
  readonly changes: readonly MemberChange[];
}

export type ChangedMembers =
  | { readonly kind: 'members'; readonly members: readonly Member[] }
  | {
      readonly kind: 'refused';
      readonly reason: 'unknown-member' | 'already-member' | 'nothing-changes';
      readonly detail: string;
    };

/** Applies the changes in order. Returns the new members, or the first refusal. */
export function applyChanges(
  before: readonly Member[],
  changes: readonly MemberChange[],
): ChangedMembers {
  let members = before;
  for (const change of changes) {
    const id = change.kind === 'remove' ? change.id : change.member.id;
    const isMember = members.some((member) => member.id === id);
    if (change.kind === 'add') {
      if (isMember) return refused('already-member', `${id} is a member already`);
      members = [...members, change.member];
      continue;
    }
    if (!isMember) return refused('unknown-member', `${id} is not a member`);
    members =
      change.kind === 'remove'
        ? members.filter((member) => member.id !== id)
        : members.map((member) => (member.id === id ? updated(member, change.member) : member));
  }
  if (isSame(before, members)) return refused('nothing-changes', 'the membership would not change');
  return { kind: 'members', members };
}

/** An update keeps the member's disk id, which the caller need not know. */
function updated({ disk }: Member, member: Member): Member {
  return disk === undefined ? member : { disk, ...member };
}

function refused(
  reason: Extract<ChangedMembers, { kind: 'refused' }>['reason'],
  detail: string,
): ChangedMembers {
  return { kind: 'refused', reason, detail };
}

function isSame(left: readonly Member[], right: readonly Member[]): boolean {
  return (
    left.length === right.length &&
    left.every((member) => right.some((other) => isSameMember(member, other)))
  );
}

function isSameMember(left: Member, right: Member): boolean {
  return (
    left.id === right.id &&
    left.kind === right.kind &&
    left.promotion === right.promotion &&
    left.disk === right.disk &&
    left.address?.host === right.address?.host &&
    left.address?.port === right.address?.port
  );
}
