import type { ProxyView } from '../proxy/index.ts';
import { emptyMembership } from '../raft/core/membership.ts';
import { logIndex, nodeId, term } from '../raft/core/types.ts';
import type { RaftStatus } from '../raft/raft-api.ts';
import { waitingRole } from './cluster/status/cluster-summary.ts';
import {
  type ClusterStatus,
  type NodeStatus,
  withoutRelays,
} from './cluster/status/node-status.ts';
import type { OwnProblem } from './cluster/status/problems.ts';
import type { MemberConfig } from './config/config-schema.ts';
import type { Lifetime } from './lifetime.ts';
import { type ControlPlane, NodeShell, type ShellOptions } from './shell.ts';
import { localMemberWithoutServer, noBackend, noServerStatus } from './without-server.ts';

export interface DegradedModeOptions extends ShellOptions {
  /** Why the node cannot run. */
  readonly problem: () => OwnProblem;
}

/**
 * Serves the ports of a node that cannot run now, as when its disk is full. The status says why,
 * and clients are forwarded to other nodes. The node does not vote, and writes only its audit log.
 * Rejects with FatalError CONFIG_INVALID or PORT_TAKEN. The caller must close `lifetime` in any
 * case.
 */
export async function startDegradedMode(
  options: DegradedModeOptions,
  lifetime: Lifetime,
): Promise<ControlPlane> {
  const { problem } = options;
  const shell = await NodeShell.create(options, lifetime);
  const { config, clock } = shell;
  const since = new Date(clock.wallMs()).toISOString();
  const proxy = shell.createProxy(noBackend);
  const status = (common = shell.status(proxy, { isGateOpen: false })): NodeStatus => ({
    ...common,
    raft: noRaft(config.node),
    mysql: {
      ...noServerStatus,
      role: waitingRole,
      reason: problem().text,
      since,
      complaints: [problem().text],
    },
    problems: [problem(), ...common.problems],
    refusals: [],
    writes: control.watch.writes,
  });
  const reason = `${config.node} cannot run now: ${problem().text}`;
  const local = localMemberWithoutServer(shell, { proxy, status, reason });
  const control: ControlPlane = shell.createControlPlane(local, () => false);
  control.watch.subscribe((cluster) =>
    proxy.setView({
      ...forwardingView(withoutRelays(cluster), config.members),
      reason: control.watch.reason ?? problem().text,
    }),
  );
  await shell.openClientPorts(proxy);
  await shell.openAdminPort(control);
  shell.startPolling(control, null);
  return control;
}

/** Sends writers to the node that accepts writes, and readers to any replica. */
function forwardingView({ nodes }: ClusterStatus, members: readonly MemberConfig[]): ProxyView {
  const statuses = nodes.flatMap((member) => (member.kind === 'reached' ? [member.status] : []));
  const memberOf = (status: NodeStatus | undefined): MemberConfig | undefined =>
    members.find(({ id }) => id === status?.node);
  const primary = memberOf(statuses.find(({ proxy }) => proxy.isGateOpen));
  const replica = memberOf(statuses.find(({ mysql }) => mysql.role === 'replica'));
  return {
    readWrite: remote(primary, 'forwardReadWritePort'),
    readOnly: remote(replica, 'forwardReadOnlyPort'),
  };
}

function remote(
  member: MemberConfig | undefined,
  port: 'forwardReadWritePort' | 'forwardReadOnlyPort',
): ProxyView['readWrite'] {
  if (member === undefined) return null;
  return { kind: 'remote', nodeId: nodeId(member.id), host: member.host, port: member[port] };
}

/** The status must have a `raft` field, but the log is not read: it may be what failed to open. */
function noRaft(id: string): RaftStatus {
  const none = logIndex(0);
  return {
    id: nodeId(id),
    role: 'follower',
    term: term(0),
    leaderId: null,
    firstIndex: logIndex(1),
    lastIndex: none,
    persistedIndex: none,
    commitIndex: none,
    appliedIndex: none,
    leaderReadyIndex: null,
    isTailDecided: false,
    isTransferring: false,
    installingIndex: null,
    peers: [],
    membership: emptyMembership,
    membershipIndex: none,
    memberKind: null,
    isRemoved: false,
    waitsFor: null,
  };
}
