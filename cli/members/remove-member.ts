import type { MemberRequest } from '../../node/cluster/member-change.ts';
import { type ClusterSummary, summarize } from '../../node/cluster/status/cluster-summary.ts';
import { ClusterView } from '../../node/cluster/status/cluster-view.ts';
import { drainRefusal } from '../../node/cluster/status/drain-refusal.ts';
import type { ClusterStatus } from '../../node/cluster/status/node-status.ts';
import { hasLastServer, withoutMember } from '../../node/cluster/status/without-member.ts';
import { type AdminAddress, fetchCluster } from '../client/admin-client.ts';
import {
  failed,
  type MemberShell,
  mustHaveChanged,
  requestChange,
} from '../client/member-request.ts';
import { requestDrain } from '../drain/drain-node.ts';
import { mayFail } from '../text/status-text.ts';

/** How often a removal is assessed again because the members changed meanwhile. */
const attemptsMax = 5;

/** `binraft remove NODE --dry-run`: fails if the removal would. */
export async function runRemoveDry(
  admin: AdminAddress,
  node: string,
  { terminal, clock }: MemberShell,
): Promise<void> {
  const cluster = await fetchCluster(admin);
  const { before, after } = assess(cluster, node, clock.wallMs());
  if (!before.areWritesPossible) throw failed(`no writes are possible: ${before.reason}`);
  if (!new ClusterView(cluster).membership.incoming.some(({ id }) => id === node))
    throw failed(`${node} is not a member`);
  const harmless = `${node} can be removed, and the cluster survives as many failures as before.`;
  terminal.line(warningOf(node, before, after) ?? harmless);
  terminal.line('Nothing was changed.');
}

/**
 * `binraft remove NODE`: refuses a removal that would stop writes, warns of one that reduces the
 * fault tolerance, and says how many nodes may fail afterwards.
 */
export async function runRemove(
  admin: AdminAddress,
  node: string,
  shell: MemberShell,
): Promise<void> {
  const { terminal, clock, confirm } = shell;
  let isDrainedHere = false;
  try {
    for (let attempt = 1; ; attempt += 1) {
      const cluster = await fetchCluster(admin);
      const { before, after } = assess(cluster, node, clock.wallMs());
      const warning = warningOf(node, before, after);
      if (warning !== null) terminal.line(warning);
      if (warning !== null && (await confirm?.(`Remove ${node}?`)) === false)
        throw failed(`${node} was not removed, because the removal was not confirmed`);
      // The other nodes cut the sessions that a removed node has forwarded to them.
      if (before.areWritesPossible && needsDrain(cluster, node)) {
        isDrainedHere = true;
        await requestDrain(admin, node, true);
      }
      const report = await requestChange(admin, removalOf(cluster, node));
      if (report.isOutdated === true && attempt < attemptsMax) continue;
      mustHaveChanged(report);
      break;
    }
  } finally {
    // The node must serve if it stays a member or is added again. Otherwise `status` says so.
    if (isDrainedHere) await requestDrain(admin, node, false).catch(() => undefined);
  }
  const { failuresSurvived } = summarize(await fetchCluster(admin), clock.wallMs());
  terminal.line(`${node} was removed from the cluster. ${mayFail(failuresSurvived)}`);
}

/** The cluster with and without the node. Throws if the node must not be removed. */
function assess(
  cluster: ClusterStatus,
  node: string,
  nowMs: number,
): { readonly before: ClusterSummary; readonly after: ClusterSummary } {
  const before = summarize(cluster, nowMs);
  const after = summarize(withoutMember(cluster, node), nowMs);
  if (before.areWritesPossible && !after.areWritesPossible)
    throw failed(
      `removing ${node} would stop all writes: ${after.reason}. Start the other nodes first`,
    );
  if (hasLastServer(cluster, node))
    throw failed(
      `${node} has the only working MySQL server: wait until another node has a copy of the data`,
    );
  return { before, after };
}

/** What the cluster survives now and would not survive without `lost`; null if nothing. */
export function warningOf(
  lost: string,
  before: ClusterSummary,
  after: ClusterSummary,
): string | null {
  const zones = (after.criticalZones ?? []).filter((zone) => !before.criticalZones?.includes(zone));
  const losses = [
    ...(after.failuresSurvived < before.failuresSurvived
      ? [
          `the number of nodes that may fail drops from ${before.failuresSurvived} to ${after.failuresSurvived}`,
        ]
      : []),
    ...(zones.length > 0 ? [`the loss of zone ${zones.join(' or ')} would stop writes`] : []),
  ];
  return losses.length === 0 ? null : `Warning: without ${lost}, ${losses.join(', and ')}.`;
}

function needsDrain(cluster: ClusterStatus, node: string): boolean {
  const status = new ClusterView(cluster).statusOf(node);
  return status?.drain === 'none' && drainRefusal(cluster, node) === null;
}

function removalOf(cluster: ClusterStatus, node: string): MemberRequest {
  const { leader } = new ClusterView(cluster);
  if (leader === null) return { kind: 'remove', node };
  return { kind: 'remove', node, ifMembershipIndex: leader.raft.membershipIndex };
}
