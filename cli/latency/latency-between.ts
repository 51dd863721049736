import { countedBetween } from '../../base/histogram-snapshot.ts';
import {
  type ClusterLatency,
  commitStages,
  type LatencyReport,
  type MemberLatency,
} from '../../node/cluster/status/latency-report.ts';

/**
 * Subtracts two readings. A node that restarted, or was missed at first, keeps its whole counts.
 */
export function latencyBetween(before: ClusterLatency, after: ClusterLatency): ClusterLatency {
  const earlier = new Map(before.nodes.map((member) => [member.id, member]));
  return {
    askedNode: after.askedNode,
    nodes: after.nodes.map((member) => memberBetween(earlier.get(member.id), member)),
  };
}

function memberBetween(before: MemberLatency | undefined, after: MemberLatency): MemberLatency {
  if (before?.kind !== 'reached' || after.kind !== 'reached') return after;
  const isSameProcess =
    before.report.pid === after.report.pid && before.report.uptimeMs <= after.report.uptimeMs;
  return isSameProcess ? { ...after, report: reportBetween(before.report, after.report) } : after;
}

function reportBetween(before: LatencyReport, after: LatencyReport): LatencyReport {
  const stages = { ...after.stages };
  for (const stage of commitStages) {
    stages[stage] = countedBetween(before.stages[stage], after.stages[stage]);
  }
  return { ...after, stages, logWrite: countedBetween(before.logWrite, after.logWrite) };
}
