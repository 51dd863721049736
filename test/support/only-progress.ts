import type { MemberView } from '../../raft/core/status.ts';

/** The fields whose change calls no listener of `Raft.onChange`. */
const quietFields = new Set([
  'lastIndex',
  'persistedIndex',
  'commitIndex',
  'appliedIndex',
  'matchIndex',
  'readRound',
  'quorumRound',
  'isLeaseSafe',
  'refusedMessages',
  'overload',
]);

/**
 * What `isOnlyProgress` of the core must say. It compares whatever fields a status has, so it also
 * knows those that are added later.
 */
export function differsOnlyInProgress(before: MemberView, now: MemberView): boolean {
  const isCommitted = (view: MemberView): boolean => view.commitIndex >= view.membershipIndex;
  return isSame(before, now) && isCommitted(before) === isCommitted(now);
}

function isSame(before: unknown, now: unknown): boolean {
  if (before === now) return true;
  if (!isRecord(before) || !isRecord(now) || before['length'] !== now['length']) return false;
  for (const field in now) {
    if (quietFields.has(field)) continue;
    const isByIdentity = field === 'membership';
    if (isByIdentity ? before[field] !== now[field] : !isSame(before[field], now[field]))
      return false;
  }
  return true;
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}
