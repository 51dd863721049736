import { scaledDeadline } from '../../base/deadline.ts';
import { isOutOfService } from '../../cluster/status/rank.ts';
import { writableTerm } from '../../mysql-bridge/replication/role/core/role-machine.ts';
import type { SqlConnection } from '../../mysql-bridge/replication/server/connection/sql-connection.ts';
import type { MySqlExit } from '../../mysql-bridge/replication/server/mysql-server.ts';
import { PoolWatch } from '../../mysql-bridge/replication/warming/pool-watch.ts';
import { ReadSupplier } from '../../mysql-bridge/replication/warming/read-supplier.ts';
import {
  ReplicaWarmer,
  type ReplicaWarmerParts,
} from '../../mysql-bridge/replication/warming/replica-warmer.ts';
import type { NodeFoundation, NodeParts } from '../parts.ts';
import type { WriteSpace } from '../write-space.ts';

/** Both sides of warming. The server's role decides which of them works. */
export interface NodeWarming {
  readonly supplier: ReadSupplier;
  readonly warmer: ReplicaWarmer;
}

const askTimeoutMs = scaledDeadline(2000);

/** Null if the server is not warmed. */
export function buildWarming(
  foundation: NodeFoundation,
  parts: Pick<NodeParts, 'bridge' | 'control' | 'freshness' | 'proxy' | 'server'>,
  { space, connect }: { readonly space: WriteSpace; readonly connect: () => SqlConnection },
): NodeWarming | null {
  const { config, clock, drain, lifetime, logger } = foundation.shell;
  const { bridge, freshness, proxy, server } = parts;
  if (!config.mysql.warmReplicas || server.warmingSessions === undefined) return null;
  const pool = new PoolWatch(lifetime.own(connect()), clock);
  const supplier = new ReadSupplier({ pool, clock, sample: (rate) => proxy.sampleReads(rate) });
  let exit = Promise.withResolvers<MySqlExit>();
  server.onExit((exited) => exit.resolve(exited));
  const warmer = new ReplicaWarmer({
    facts: () => ({
      isSuccessor:
        foundation.storage.raft.status.memberKind === 'voter' &&
        config.priority > 0 &&
        !isOutOfService({ drain: drain.state }),
      lagMs: freshness.lagMs,
      isShortOfSpace: space.status.level === 'full' || space.status.level === 'nearly-full',
      hasReaders: proxy.counts().readOnlySessions > 0,
    }),
    sessions: () => server.warmingSessions ?? [],
    ask: askPrimary(foundation, parts),
    killQuery: async (id) => await bridge.accountAdmin?.killQuery(id).catch(() => undefined),
    exit: () => exit.promise,
    pool,
    clock,
    logger,
  });
  bridge.onState((state) => {
    if (state.kind === 'starting') exit = Promise.withResolvers();
    supplier.setPrimary(writableTerm(state) !== null);
    warmer.setReplica(state.kind === 'replica');
  });
  return { supplier, warmer };
}

function askPrimary(
  { shell: { config }, storage }: NodeFoundation,
  { control }: Pick<NodeParts, 'control'>,
): ReplicaWarmerParts['ask'] {
  return async (asked) => {
    const { leaderId } = storage.raft.status;
    const leader = config.members.find(({ id }) => id === leaderId && id !== config.node);
    if (leader === undefined) return null;
    const request = { kind: 'reads', request: { ...asked, node: config.node } } as const;
    const reply = await control.link.send(leader, request, { timeoutMs: askTimeoutMs });
    return reply.kind === 'answered' ? reply.answer.answer : null;
  };
}
