import { Registry } from 'prom-client';
import type { AuditRecorder } from '../../base/audit-recorder.ts';
import type { Clock } from '../../base/clock.ts';
import type { LocalMember } from '../cluster/local-member.ts';
import type { Peers } from '../cluster/peers.ts';
import { summarize } from '../cluster/status/cluster-summary.ts';
import type { ClusterMonitor } from '../cluster/timeline/monitor.ts';
import { registerAccountMetrics } from './account-metrics.ts';
import { registerAuditMetrics } from './audit-metrics.ts';
import { registerClusterMetrics, registerCounters } from './cluster-metrics.ts';
import { registerLatencyMetrics } from './latency-metrics.ts';
import { registerMetrics } from './metrics.ts';
import type { Handler } from './route.ts';

/** `GET /cluster`: the status of every member, and what it means as a whole. */
export function clusterRoute(peers: Peers, clock: Clock): Handler {
  return async () => {
    const cluster = await peers.status({ mayRelay: true });
    return { ...cluster, summary: summarize(cluster, clock.wallMs()) };
  };
}

/** `GET /status/relay?node=ID`: the status of a member, for a node that cannot reach it. */
export function relayRoute(peers: Peers): Handler {
  return ({ query }) => peers.relayStatus(String(Reflect.get(Object(query), 'node')));
}

/** `GET /metrics`: status and latency in the text format of Prometheus. */
export function metricsRoute(
  local: LocalMember,
  monitor: ClusterMonitor | undefined,
  audit: AuditRecorder | undefined,
): Handler {
  const registry = new Registry();
  registerMetrics(registry, () => local.status());
  registerAccountMetrics(registry, () => local.status().accounts ?? []);
  registerLatencyMetrics(registry, () => local.latency());
  registerCounters(registry, local);
  registerAuditMetrics(registry, audit);
  registerClusterMetrics(registry, () => monitor?.summary ?? null);
  return async (_request, reply) => reply.type(registry.contentType).send(await registry.metrics());
}
