import { absenceMsAfter } from '../../base/absence.ts';
import type { MemberRequest } from '../../node/cluster/member-change.ts';
import { leadersOf, summarize, witnessRole } from '../../node/cluster/status/cluster-summary.ts';
import type { ClusterStatus, NodeStatus } from '../../node/cluster/status/node-status.ts';
import { reachedOf } from '../../node/cluster/status/node-status.ts';
import {
  transferKind,
  transferShare,
  transferText,
} from '../../node/cluster/status/transfer-text.ts';
import type { AdminAddress } from '../client/admin-client.ts';
import { fetchCluster } from '../client/admin-client.ts';
import {
  failed,
  type MemberShell,
  mustHaveChanged,
  requestChange,
  requestTimeoutMs,
} from '../client/member-request.ts';
import { mayFail } from '../text/status-text.ts';
import { runRemove } from './remove-member.ts';

export type { MemberShell } from '../client/member-request.ts';

const pollMs = 500;
/** A new node that has not connected to the leader by then is down, or has another address. */
const arrivalMs = 10_000;

/**
 * `binraft add NODE`: the node catches up and then votes, unless it is a read replica. No commit
 * waits for it before that.
 */
export async function runAdd(
  admin: AdminAddress,
  newcomer: Omit<MemberRequest, 'kind'>,
  shell: MemberShell,
): Promise<void> {
  mustHaveChanged(await requestChange(admin, { ...newcomer, kind: 'add' }));
  await untilCaughtUp(admin, newcomer.node, shell);
}

/** As `runAdd`, for a command that may have been interrupted: a member is only waited for. */
export async function ensureMember(
  admin: AdminAddress,
  newcomer: Omit<MemberRequest, 'kind'>,
  shell: MemberShell,
): Promise<void> {
  if (isMember(await fetchCluster(admin), newcomer.node))
    await untilCaughtUp(admin, newcomer.node, shell);
  else await runAdd(admin, newcomer, shell);
}

/**
 * `binraft replace OLD NEW`: removes the old node only after the new node has caught up and votes.
 */
export async function runReplace(
  admin: AdminAddress,
  { old, ...newcomer }: Omit<MemberRequest, 'kind'> & { readonly old: string },
  shell: MemberShell,
): Promise<void> {
  if (old === newcomer.node)
    throw failed(
      `${old} cannot replace itself. To keep the name, start it with an empty data directory: see docs/operating/replace-node.md`,
    );
  if (!isMember(await fetchCluster(admin), old))
    throw failed(`${old} is not a member, or there is no leader; nothing was changed`);
  await ensureMember(admin, newcomer, shell);
  await runRemove(admin, old, shell);
}

/** Waits until a member has the data and, unless it is a read replica, votes. */
export async function untilCaughtUp(
  admin: AdminAddress,
  node: string,
  { terminal, clock, signal }: MemberShell,
): Promise<void> {
  const begunMs = clock.monotonicMs();
  let answeredMs = begunMs;
  let hasConnected = false;
  for (; signal?.aborted !== true; await clock.delay(pollMs)) {
    // The node that is asked may be the donor, and restart.
    const cluster = await fetchCluster(admin).catch((thrown: unknown) => {
      const waitMs = Math.max(requestTimeoutMs, absenceMsAfter(answeredMs - begunMs));
      if (clock.monotonicMs() - answeredMs > waitMs) throw thrown;
      return null;
    });
    if (cluster === null) continue;
    answeredMs = clock.monotonicMs();
    const progress = progressOf(cluster, node);
    if (progress?.isDone === true) {
      const { failuresSurvived } = summarize(cluster, clock.wallMs());
      terminal.line(`${node} ${progress.goal}. ${mayFail(failuresSurvived)}`);
      return;
    }
    hasConnected ||= progress?.isConnected === true;
    if (!hasConnected && answeredMs - begunMs > arrivalMs) {
      const later = 'start it; unless it is a read replica, it gets its vote when it has caught up';
      throw failed(`${node} is a member without a vote, and does not answer: ${later}`);
    }
    if (progress?.stage)
      terminal.progress(
        `${node} ${progress.stage.what}`,
        progress.stage.share,
        progress.stage.detail,
      );
  }
}

function isMember(cluster: ClusterStatus, node: string): boolean {
  return (
    leadersOf(reachedOf(cluster))[0]?.raft.membership.incoming.some(({ id }) => id === node) ===
    true
  );
}

interface Progress {
  readonly isDone: boolean;
  /** What the new node is once it is done, in words. */
  readonly goal: string;
  readonly isConnected: boolean;
  /** What the new node is doing; null while it does not answer. */
  readonly stage: { readonly what: string; readonly share: number; readonly detail: string } | null;
}

/** How far a new member has come; null while there is no leader. */
function progressOf(cluster: ClusterStatus, node: string): Progress | null {
  const leader = leadersOf(reachedOf(cluster))[0]?.raft;
  if (leader === undefined) return null;
  const { incoming, outgoing } = leader.membership;
  const member = incoming.find(({ id }) => id === node);
  if (member === undefined && leader.membershipIndex <= leader.commitIndex)
    throw failed(`${node} was removed meanwhile`);
  const own = reachedOf(cluster).find((status) => status.node === node);
  const isSettled = outgoing.length === 0 && leader.membershipIndex <= leader.commitIndex;
  const isReplica = member?.kind === 'learner' && member.promotion === null;
  const isCaughtUp = leader.peers.some((peer) => peer.id === node && peer.isCaughtUp === true);
  return {
    goal: isReplica ? 'is a read replica, and has caught up' : 'is a member and votes',
    isDone:
      isSettled &&
      (isReplica ? isCaughtUp : member?.kind !== 'learner') &&
      own !== undefined &&
      hasData(own),
    isConnected:
      leader.id === node || leader.peers.some(({ id, isConnected }) => id === node && isConnected),
    stage: own === undefined ? null : stageOf(own, leader.commitIndex),
  };
}

/** A new member follows the log, and may vote, before its MySQL has the data. */
function hasData({ raft, mysql }: NodeStatus): boolean {
  const isContinued = mysql.role === witnessRole || mysql.appliedIndex >= raft.firstIndex - 1;
  return mysql.health === 'ok' && mysql.rebuild !== 'under-way' && isContinued;
}

function stageOf({ raft, mysql, snapshots }: NodeStatus, commitIndex: number): Progress['stage'] {
  const { fetching = null, fault = null } = snapshots ?? {};
  if (fetching !== null)
    return {
      what: transferKind(fetching),
      share: transferShare(fetching),
      detail: ` ${transferText(fetching)}`,
    };
  const obstacle = fault ?? mysql.complaints[0];
  if (obstacle !== undefined) return { what: 'waits', share: 0, detail: ` ${obstacle}` };
  const reached = mysql.role === witnessRole ? raft.commitIndex : mysql.appliedIndex;
  const share = (reached - raft.firstIndex) / Math.max(1, commitIndex - raft.firstIndex);
  return { what: 'catches up', share, detail: '' };
}
