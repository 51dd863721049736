import { lookup } from 'node:dns/promises';
import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { messageOf } from '../../base/errors.ts';
import { ownAddress } from '../../base/host.ts';
import { type PeerAccess, requestPeer } from '../../node/admin/client/peer-request.ts';
import { dialPeer, type ReachReport } from '../../node/admin/reach-route.ts';
import type { AdminPeer } from '../../node/cluster/cluster-link.ts';
import { type DataSources, dataSourcesOf } from '../../node/cluster/data-sources.ts';
import {
  type ClusterStatus,
  type NodeStatus,
  reachedOf,
} from '../../node/cluster/status/node-status.ts';
import type { MemberConfig, NodeConfig } from '../../node/config/config-schema.ts';
import { accessOfHost } from '../../node/config/host-access.ts';
import { ownMember } from '../../node/config/own-member.ts';
import type { MemberFacts, MemberSelfReport, ResolvedHost } from './evaluate-members.ts';

/** Long enough for the asked node to time out on ports that do not answer. */
const answerTimeoutMs = scaledDeadline(5000);

/** Never rejects. */
export async function resolveHost(host: string): Promise<ResolvedHost> {
  try {
    const found = await lookup(host, { all: true });
    return { host, addresses: found.map(({ address }) => address) };
  } catch (thrown) {
    return { host, fault: messageOf(thrown) };
  }
}

/** Returns the status of this host's node; null if it does not run. Never rejects. */
export async function askOwnNode(
  config: NodeConfig,
  access: PeerAccess,
): Promise<NodeStatus | null> {
  const self = ownMember(config);
  const here = { ...self, host: ownAddress(config.listen.host) };
  return await ask<NodeStatus>(here, '/status', access).catch(() => null);
}

/** The nodes that this host's node reaches; none if it does not run. Never rejects. */
export async function askAllNodes(config: NodeConfig): Promise<readonly NodeStatus[]> {
  const here = { ...ownMember(config), host: ownAddress(config.listen.host) };
  return await accessOfHost(config)
    .then((access) => ask<ClusterStatus>(here, '/cluster', access))
    .then(reachedOf, () => []);
}

/** Asks this host's node. Undefined if it does not run, or knows no primary. Never rejects. */
export async function askDataSources(config: NodeConfig): Promise<DataSources | undefined> {
  const reached = await askAllNodes(config);
  const primary = reached.find(({ mysql }) => mysql.role === 'primary');
  return primary && dataSourcesOf(primary, reached);
}

/** Never rejects. */
export async function readMemberFacts(
  member: MemberConfig,
  options: { readonly self: string; readonly access: PeerAccess; readonly clock: Clock },
): Promise<MemberFacts> {
  const { id, host } = member;
  const resolved = await resolveHost(host);
  const there = 'fault' in resolved ? [] : await dialPeer(member);
  const isThere = there.some(({ kind }) => kind === 'open');
  const said = isThere ? await readReport(member, options) : { fault: 'it was not asked' };
  return { id, resolved, there, said };
}

async function readReport(
  member: MemberConfig,
  options: { readonly self: string; readonly access: PeerAccess; readonly clock: Clock },
): Promise<MemberSelfReport | { readonly fault: string }> {
  const { self, access, clock } = options;
  try {
    const { version, mysql } = await ask<NodeStatus>(member, '/status', access);
    const reach = await ask<ReachReport>(member, '/reach', access).catch(() => null);
    return {
      programVersion: version,
      mysqlVersion: mysql.version,
      here: reach?.members.find(({ id }) => id === self)?.ports ?? null,
      // The node reads its clock last, so only the way back separates the two readings.
      clockAheadMs: reach && reach.clockMs - clock.wallMs(),
    };
  } catch (thrown) {
    return { fault: messageOf(thrown) };
  }
}

async function ask<Answer>(peer: AdminPeer, path: string, access: PeerAccess): Promise<Answer> {
  const signal = AbortSignal.timeout(answerTimeoutMs);
  const { isOk, status, body } = await requestPeer(peer, { path, signal }, access);
  if (!isOk) throw new Error(`it answers with HTTP status ${status}`);
  return body as Answer;
}
