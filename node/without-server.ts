import { CommitTimings } from '../mysql-bridge/replication/intake/commit-timings.ts';
import type { NodeProxy } from '../proxy/index.ts';
import { logIndex } from '../raft/core/types.ts';
import type { LocalMember } from './cluster/local-member.ts';
import type { NodeStatus } from './cluster/status/node-status.ts';
import type { NodeShell, ProxyBackend } from './shell.ts';

// The substitutes for MySQL on a witness, and on a node in degraded mode.

export const noServerStatus = {
  standstill: null,
  rebuild: 'none',
  health: 'down',
  version: '',
  pid: null,
  gtidExecuted: '',
  appliedIndex: 0,
  entriesBehind: 0,
  logHash: '',
  logHashIndex: 0,
  unackedTransactions: 0,
} as const;

/** The proxy forwards every client to another node, so it never calls these. */
export const noBackend: ProxyBackend = {
  host: { readIndex: () => Promise.resolve(logIndex(0)), leaseUntilMs: () => 0 },
  killConnections: () => Promise.resolve(),
  readAccounts: () => Promise.resolve([]),
};

/** Answers queries, and refuses the operations of a leader with `reason`. */
export function localMemberWithoutServer(
  shell: NodeShell,
  options: {
    readonly proxy: NodeProxy;
    readonly status: () => NodeStatus;
    readonly reason: string;
  },
): LocalMember {
  const { proxy, status, reason } = options;
  const timings = new CommitTimings({ clock: shell.clock, onAck: () => undefined });
  const refused = { outcome: 'refused', reason } as const;
  return {
    status,
    sessions: () => proxy.sessions(),
    latency: () => shell.latency(status().raft, timings, proxy),
    transfer: (to) => Promise.resolve({ ...refused, from: shell.config.node, to, durationMs: 0 }),
    drain: shell.drain,
    changeMembers: () => Promise.resolve(refused),
    takeSnapshot: () => noSnapshots,
    suspects: () => Promise.resolve([]),
    applyStatementRequest: () => undefined,
  };
}

export const noSnapshots = { outcome: 'refused', reason: 'it takes none now' } as const;
