import { summarize } from '../../node/cluster/status/cluster-summary.ts';
import { ClusterView } from '../../node/cluster/status/cluster-view.ts';
import type { ClusterStatus } from '../../node/cluster/status/node-status.ts';
import { withoutMember } from '../../node/cluster/status/without-member.ts';
import { isWithoutState, type Member } from '../../raft/core/membership.ts';
import { type AdminAddress, fetchCluster } from '../client/admin-client.ts';
import {
  failed,
  type MemberShell,
  mustHaveChanged,
  requestChange,
} from '../client/member-request.ts';
import { mayFail } from '../text/status-text.ts';
import { untilCaughtUp } from './change-members.ts';
import { warningOf } from './remove-member.ts';

// Both commands succeed if the node already is what it should become, so they can be repeated.

/** `binraft promote NODE`: makes a read replica a voter, and waits until it votes. */
export async function runPromote(
  admin: AdminAddress,
  node: string,
  shell: MemberShell,
): Promise<void> {
  const cluster = await fetchCluster(admin);
  const { member, ifMembershipIndex } = findServer(cluster, node);
  if (isReadReplica(member)) {
    if (!new ClusterView(cluster).isConnected(node))
      throw failed(`${node} has no connection to the leader: start it first`);
    mustHaveChanged(await requestChange(admin, { kind: 'promote', node, ifMembershipIndex }));
  }
  await untilCaughtUp(admin, node, shell);
}

/** `binraft demote NODE`: makes a voter a read replica, unless that would stop writes. */
export async function runDemote(
  admin: AdminAddress,
  node: string,
  { terminal, clock, confirm }: MemberShell,
): Promise<void> {
  const cluster = await fetchCluster(admin);
  const { member, ifMembershipIndex } = findServer(cluster, node);
  if (!isReadReplica(member)) {
    if (!new ClusterView(withoutMember(cluster, node)).survivesLossOf([]))
      throw failed(
        `without the vote of ${node}, too few healthy voters would be left to accept writes: start or promote other nodes first`,
      );
    const before = summarize(cluster, clock.wallMs());
    const after = summarize(withoutMember(cluster, node), clock.wallMs());
    const warning = warningOf(`the vote of ${node}`, before, after);
    if (warning !== null) terminal.line(warning);
    if (warning !== null && (await confirm?.(`Demote ${node}?`)) === false)
      throw failed(`${node} still votes, because the change was not confirmed`);
    mustHaveChanged(await requestChange(admin, { kind: 'demote', node, ifMembershipIndex }));
  }
  const { failuresSurvived } = summarize(await fetchCluster(admin), clock.wallMs());
  terminal.line(`${node} is a read replica. ${mayFail(failuresSurvived)}`);
}

/** Throws ADMIN_MEMBERS_FAILED unless the vote of this node can be changed now. */
function findServer(
  cluster: ClusterStatus,
  node: string,
): { readonly member: Member; readonly ifMembershipIndex: number } {
  const view = new ClusterView(cluster);
  const { leader, membership } = view;
  if (leader === null) throw failed('no node leads, so the votes cannot be changed');
  const member = membership.incoming.find(({ id }) => id === node);
  const names = membership.incoming.map(({ id }) => id).join(', ');
  if (member === undefined) throw failed(`${node} is not a member; the members are ${names}`);
  if (isWithoutState(member)) throw failed(`${node} is a witness, and a witness always votes`);
  return { member, ifMembershipIndex: leader.raft.membershipIndex };
}

function isReadReplica({ kind, promotion }: Member): boolean {
  return kind === 'learner' && promotion === null;
}
