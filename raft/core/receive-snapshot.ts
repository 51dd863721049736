import type { InstallSnapshot } from './messages.ts';
import { followLeader, isFromRightfulLeader, respondMatched } from './receive-append.ts';
import { becomeFollower } from './roles.ts';
import type { SnapshotMeta } from './snapshot.ts';
import type { RaftState } from './state.ts';
import type { NodeId } from './types.ts';

// InstallSnapshot on a follower (Raft thesis figure 5.3). Raft carries only the metadata, and the
// `SnapshotStore` fetches the data.

/**
 * Fetches the snapshot, unless the log already has the entries that it covers. Those are then kept,
 * and marked as committed (figure 5.3, step 6).
 */
export function receiveInstallSnapshot(
  state: RaftState,
  from: NodeId,
  message: InstallSnapshot,
): void {
  if (message.term < state.term) {
    // The term in the response tells the sender that it no longer leads.
    respondMatched(state, from, state.log.base.index);
    return;
  }
  const { meta } = message;
  const isPossible = meta.last.term >= 1 && meta.last.term <= message.term;
  if (!isFromRightfulLeader(state, from, message) || !isPossible) {
    state.refusedMessages += 1;
    return;
  }
  followLeader(state, from, message.term);
  if (isCovered(state, meta)) {
    takeAsCommitted(state, meta);
    respondMatched(state, from, meta.last.index);
    return;
  }
  // A node without a database needs only the metadata.
  if (state.isStateless) {
    receiveSnapshotInstalled(state, meta);
    return;
  }
  // A fetch in progress will finish sooner than a new one, and its source need not be the leader.
  if (state.fetching !== null) return;
  state.fetching = meta;
  state.emit({ kind: 'fetch-snapshot', from, meta });
}

/**
 * The snapshot is durable, so the log can be dropped. In the opposite order a crash could leave
 * neither. The leader gets its acknowledgement once the reset of the log is durable too.
 */
export function receiveSnapshotInstalled(state: RaftState, meta: SnapshotMeta): void {
  endFetch(state, meta);
  state.log.reportApplied(meta.last.index);
  if (isCovered(state, meta)) {
    takeAsCommitted(state, meta);
  } else {
    // The snapshot is committed, so a campaign that began with a shorter log cannot be won.
    if (state.role.kind !== 'follower') becomeFollower(state, { term: state.term, leaderId: null });
    state.resetTo(meta);
  }
  if (state.role.kind === 'follower' && state.leaderId !== null) {
    respondMatched(state, state.leaderId, meta.last.index);
  }
}

export function receiveSnapshotFailed(state: RaftState, meta: SnapshotMeta): void {
  endFetch(state, meta);
}

function endFetch(state: RaftState, meta: SnapshotMeta): void {
  if (state.fetching !== null && isSameSnapshot(state.fetching, meta)) state.fetching = null;
}

/** Whether the log has all that the snapshot covers, or had it before it was compacted. */
function isCovered(state: RaftState, { last }: SnapshotMeta): boolean {
  return last.index <= state.log.commitIndex || state.log.holds(last);
}

/** A leader commits only by counting (HAZARDS R10). It has all committed entries anyway. */
function takeAsCommitted(state: RaftState, { last }: SnapshotMeta): void {
  if (state.leader === null) state.commitTo(last.index);
}

function isSameSnapshot(left: SnapshotMeta, right: SnapshotMeta): boolean {
  return left.last.index === right.last.index && left.last.term === right.last.term;
}
