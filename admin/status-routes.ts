import { Registry } from 'prom-client';
import type { Clock } from '../base/clock.ts';
import type { LocalMember } from '../cluster/local-member.ts';
import type { Peers } from '../cluster/peers.ts';
import { summarize } from '../cluster/status/cluster-summary.ts';
import { registerLatencyMetrics } from './latency-metrics.ts';
import { registerMetrics } from './metrics.ts';
import type { Handler } from './route.ts';

/** `GET /ready`: status 200 while a leader is known and this node's MySQL is healthy. */
export function readyRoute(local: LocalMember): Handler {
  return (_request, reply) => {
    const { raft, mysql } = local.status();
    const isReady = raft.leaderId !== null && mysql.health === 'ok';
    return reply.code(isReady ? 200 : 503).send({ ready: isReady, role: mysql.role });
  };
}

/** `GET /cluster`: the status of every member, and what it means as a whole. */
export function clusterRoute(peers: Peers, clock: Clock): Handler {
  return async () => {
    const cluster = await peers.status();
    return { ...cluster, summary: summarize(cluster, clock.wallMs()) };
  };
}

/** `GET /metrics`: status and latency in the text format of Prometheus. */
export function metricsRoute(local: LocalMember): Handler {
  const registry = new Registry();
  registerMetrics(registry, () => local.status());
  registerLatencyMetrics(registry, () => local.latency());
  return async (_request, reply) => reply.type(registry.contentType).send(await registry.metrics());
}
