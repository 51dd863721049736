import { countedBetween } from '../../base/histogram-snapshot.ts';
import {
  type ClusterLatency,
  commitStages,
  type LatencyReport,
  type MemberLatency,
} from '../../cluster/status/latency-report.ts';

/** A node that was restarted meanwhile, or not reached at first, shows all it has counted since. */
export function latencyBetween(before: ClusterLatency, after: ClusterLatency): ClusterLatency {
  const earlier = new Map(before.nodes.map((member) => [member.id, member]));
  return {
    askedNode: after.askedNode,
    nodes: after.nodes.map((member) => memberBetween(earlier.get(member.id), member)),
  };
}

function memberBetween(before: MemberLatency | undefined, after: MemberLatency): MemberLatency {
  if (before?.kind !== 'reached' || after.kind !== 'reached') return after;
  const isSameLife =
    before.report.pid === after.report.pid && before.report.uptimeMs <= after.report.uptimeMs;
  return isSameLife ? { ...after, report: reportBetween(before.report, after.report) } : after;
}

function reportBetween(before: LatencyReport, after: LatencyReport): LatencyReport {
  const stages = { ...after.stages };
  for (const stage of commitStages) {
    stages[stage] = countedBetween(before.stages[stage], after.stages[stage]);
  }
  return { ...after, stages, logWrite: countedBetween(before.logWrite, after.logWrite) };
}
