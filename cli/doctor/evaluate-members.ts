import { isIP } from 'node:net';
import type { PortAnswer } from '../../base/dial-port.ts';
import { takersText } from '../../mysql-bridge/storage/snapshot/core/data-versions.ts';
import { type DataSources, versionsNeeded } from '../../node/cluster/data-sources.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { tooOldFault } from '../../node/cluster/status/release.ts';
import { ok } from './evaluate-host.ts';
import type { Finding } from './finding.ts';

/** The addresses of a host name, or why it does not resolve. */
export type ResolvedHost =
  | { readonly host: string; readonly addresses: readonly string[] }
  | { readonly host: string; readonly fault: string };

/** The results of probing another member. */
export interface MemberFacts {
  readonly id: string;
  readonly resolved: ResolvedHost;
  /** The results of connecting from this host to the member's ports. */
  readonly there: readonly PortAnswer[];
  /** The member's own report, or why it could not be asked. */
  readonly said: MemberSelfReport | { readonly fault: string };
}

export interface MemberSelfReport {
  readonly programVersion: string;
  /** Null if the member has no server yet. */
  readonly mysqlVersion: string | null;
  /** The results of connecting from the member to this host; null if it did not try. */
  readonly here: readonly PortAnswer[] | null;
  /** How far its wall clock is ahead of this host's; null if it did not say. */
  readonly clockAheadMs: number | null;
}

/** The facts about this host that other members are compared with. */
export interface OwnHostFacts {
  readonly programVersion: string;
  /** Null if it is not known yet. */
  readonly mysqlVersion: string | null;
  /** Whether this host's node runs; if not, closed ports are expected. */
  readonly isRunning: boolean;
}

const clockMsAdvised = 1000;

/** Checks that this host's member address resolves to it, and that the node listens there. Pure. */
export function evaluateOwnName(
  resolved: ResolvedHost,
  { own, listenHost }: { readonly own: readonly string[]; readonly listenHost: string },
): Finding {
  const check = 'own address';
  const { host } = resolved;
  if ('fault' in resolved) return unresolved(check, resolved);
  const { addresses } = resolved;
  const found = isIP(host) === 0 ? `${host}, which is ${addresses.join(', ')}` : host;
  // Many hosts resolve their own name to loopback. That matters only if the node listens by name.
  if (isIP(host) === 0 && host === listenHost && addresses.every(isLoopback)) {
    const advice = `this name resolves to loopback, so no other host can reach the node. Set listen.host to 0.0.0.0, or to an address of this machine`;
    return { check, verdict: 'failed', found, advice };
  }
  if (addresses.some((address) => own.includes(address) || isLoopback(address)))
    return ok(check, found);
  const advice = `no network interface of this host has that address. This is expected behind NAT; otherwise correct the address in node.yaml`;
  return { check, verdict: 'warning', found, advice };
}

/** Checks the connections to and from a member, its clock and its versions. Pure. */
export function evaluateMember(facts: MemberFacts, own: OwnHostFacts): readonly Finding[] {
  const { id, resolved, there, said } = facts;
  if ('fault' in resolved) return [unresolved(`to ${id}`, resolved)];
  const outbound = checkOutbound(id, resolved.host, there);
  if (there.every(({ kind }) => kind !== 'open')) return [outbound];
  if ('fault' in said) {
    const advice = `its admin port does not answer as a node of this cluster: ${said.fault}. Do both have the same cluster secret?`;
    return [outbound, { check: `from ${id}`, verdict: 'failed', found: 'no answer', advice }];
  }
  return [
    outbound,
    ...checkInbound(id, said.here, own),
    ...checkClock(id, said.clockAheadMs),
    checkVersions(id, said, own),
  ];
}

function unresolved(check: string, resolved: ResolvedHost & { readonly fault: string }): Finding {
  const advice = `${resolved.fault}. Correct the name in node.yaml, or in DNS or /etc/hosts`;
  return { check, verdict: 'failed', found: `${resolved.host} is unknown`, advice };
}

function checkOutbound(id: string, host: string, there: readonly PortAnswer[]): Finding {
  const check = `to ${id}`;
  const silent = there.filter(({ kind }) => kind === 'silent');
  const closed = there.filter(({ kind }) => kind === 'closed');
  if (silent.length > 0) return firewalled(check, silent, `from here to ${host}`);
  if (closed.length === there.length) {
    const found = `${host} is up, but no node is running there`;
    return { check, verdict: 'warning', found, advice: 'start that node, then check again' };
  }
  if (closed.length === 0) return ok(check, `all ${there.length} ports answer`);
  const found = `closed: ${portsText(closed)}`;
  const advice = `that node answers on its other ports. Check that its node.yaml has the same ports, and that no firewall rejects them`;
  return { check, verdict: 'failed', found, advice };
}

function checkInbound(
  id: string,
  here: readonly PortAnswer[] | null,
  own: OwnHostFacts,
): Finding[] {
  const check = `from ${id}`;
  if (here === null) return [];
  const silent = here.filter(({ kind }) => kind === 'silent');
  const closed = here.filter(({ kind }) => kind === 'closed');
  if (silent.length > 0) return [firewalled(check, silent, `from ${id} to this host`)];
  if (closed.length > 0 && own.isRunning) {
    const found = `closed: ${portsText(closed)}`;
    const advice = `this host's node is listening, but ${id} cannot connect. Check this host's address and ports in the node.yaml of ${id}, and that no firewall rejects them`;
    return [{ check, verdict: 'failed', found, advice }];
  }
  const found = closed.length > 0 ? 'this host answers' : `all ${here.length} ports answer`;
  return [ok(check, found)];
}

function firewalled(check: string, silent: readonly PortAnswer[], way: string): Finding {
  const [first] = silent;
  const found = `silent: ${portsText(silent)}`;
  const advice = `nothing gets through ${way} (${first?.reason}). Is the machine on, and does a firewall on the way let these ports pass?`;
  return { check, verdict: 'failed', found, advice };
}

function checkClock(id: string, aheadMs: number | null): Finding[] {
  if (aheadMs === null) return [];
  const check = `clock of ${id}`;
  const seconds = Math.abs(aheadMs / 1000);
  const found =
    seconds < 0.1 ? 'the same' : `${seconds.toFixed(1)} s ${aheadMs > 0 ? 'ahead' : 'behind'}`;
  if (Math.abs(aheadMs) <= clockMsAdvised) return [ok(check, found)];
  const advice = `NOW() jumps by this much after a failover. Synchronize both hosts with NTP (timedatectl set-ntp true)`;
  return [{ check, verdict: 'warning', found, advice }];
}

/** Checks that a new node could get its data. `version` is null if it has yet to download MySQL. */
export function evaluateDataSources(
  version: string | null,
  sources: DataSources,
): readonly Finding[] {
  const check = 'MySQL version';
  if (version === null) {
    const advice = `the node will download MySQL. To get a copy of the data, it needs ${takersText(sources.servers)}`;
    return sources.isLogWhole ? [] : [{ check, verdict: 'warning', found: 'none yet', advice }];
  }
  const needed = versionsNeeded(version, sources);
  if (needed === null) return [];
  const advice = `no member can give its data to MySQL ${version}. Install ${needed}, and put its mysqld first on the PATH`;
  return [{ check, verdict: 'failed', found: version, advice }];
}

/** Reports the accounts that the primary has found unusable. */
export function evaluateAccounts(
  nodes: readonly Pick<NodeStatus, 'problems'>[],
): readonly Finding[] {
  return nodes
    .flatMap(({ problems }) => problems.filter(({ code }) => code === 'account-hosts'))
    .map(({ text }) => ({
      check: 'accounts',
      verdict: 'warning',
      found: 'some admit nobody',
      advice: `${text}. An account for the address or network of an application needs mysql.clientAddresses: true on all nodes`,
    }));
}

/** Reports the nodes whose audit log lacks records. */
export function evaluateAuditLogs(
  nodes: readonly Pick<NodeStatus, 'node' | 'problems'>[],
): readonly Finding[] {
  return nodes.flatMap(({ node, problems }) =>
    problems
      .filter(({ code }) => code === 'audit-log')
      .map(({ text }) => ({
        check: `audit log of ${node}`,
        verdict: 'failed',
        found: 'records are missing',
        advice: text,
      })),
  );
}

function checkVersions(id: string, said: MemberSelfReport, own: OwnHostFacts): Finding {
  const check = `version of ${id}`;
  const found = `binraft ${said.programVersion}, MySQL ${said.mysqlVersion ?? 'not yet'}`;
  const fault = tooOldFault({ node: id, version: said.programVersion });
  if (fault !== null)
    return { check, verdict: 'failed', found, advice: `${fault}. See docs/operating/upgrade.md` };
  // A witness reports an empty MySQL version.
  const servers = new Set([said.mysqlVersion, own.mysqlVersion].filter(Boolean));
  const isSame = said.programVersion === own.programVersion && servers.size < 2;
  if (isSame) return ok(check, found);
  const advice = `this host has binraft ${own.programVersion}, MySQL ${own.mysqlVersion ?? 'not yet'}. This is expected only during an upgrade`;
  return { check, verdict: 'warning', found, advice };
}

function isLoopback(address: string): boolean {
  return address.startsWith('127.') || address === '::1';
}

function portsText(ports: readonly PortAnswer[]): string {
  return ports.map(({ port }) => port).join(', ');
}
