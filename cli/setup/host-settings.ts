import { isIP } from 'node:net';
import type { MemberConfig, NodeConfig } from '../../node/config/config-schema.ts';
import { membersMax } from '../../node/config/member-issues.ts';
import { firstSettings } from './first-settings.ts';
import { joined } from './kept-settings.ts';
import { defaultBasePort, localPorts } from './local-cluster.ts';
import { type NodeSizes, redoLogFor } from './sizing.ts';

/** A `node.yaml` as a record. */
export type HostSettings = Readonly<Record<string, unknown>>;

/** Names of the secret files beside `node.yaml`, by their field in `accounts`. */
export const accountFiles = {
  clusterSecret: 'cluster.secret',
  app: 'app.password',
  administrator: 'administrator.password',
  binlog: 'binlog.password',
} as const;
export const dataDirectoryName = 'data';

/** Every host has the same ports: those of the first node of a local cluster. */
const ports = localPorts(defaultBasePort, 1);
/** The port that is open while a host invites others. */
export const invitationPort: number = ports.readWrite - 1;

/** The `node.yaml` of host number `self` in a new cluster with a node on each host. Pure. */
export function hostSettings(plan: {
  readonly clusterId: string;
  readonly hosts: readonly string[];
  /** Whether the last host is a witness. */
  readonly hasWitness?: boolean;
  readonly self: number;
  readonly listenHost: string;
}): HostSettings {
  const account = (user: keyof typeof accountFiles): object => {
    return { user, passwordFile: accountFiles[user] };
  };
  const settings = {
    clusterId: plan.clusterId,
    members: plan.hosts.map((host, at) => ({
      id: `n${at + 1}`,
      host,
      raftPort: ports.raft,
      adminPort: ports.admin,
      forwardReadWritePort: ports.forwardReadWrite,
      forwardReadOnlyPort: ports.forwardReadOnly,
    })),
    ...(plan.hasWitness === true && { witnesses: [`n${plan.hosts.length}`] }),
    node: `n${plan.self + 1}`,
    dataDirectory: dataDirectoryName,
    listen: {
      host: plan.listenHost,
      loopback: true,
      readWritePort: ports.readWrite,
      readOnlyPort: ports.readOnly,
      binlogPort: ports.binlog,
    },
    mysql: { port: ports.mysql, adminPort: ports.mysqlAdmin },
    accounts: {
      clusterSecretFile: accountFiles.clusterSecret,
      app: account('app'),
      administrator: account('administrator'),
      binlog: account('binlog'),
    },
  };
  return joined(settings, firstSettings(null));
}

/** The settings with these sizes in place of the ones that they have. Pure. */
export function withSizes(settings: HostSettings, sizes: Partial<NodeSizes>): HostSettings {
  const { sessionsMax, ...ofServer } = sizes;
  return {
    ...settings,
    mysql: { ...recordOf(settings['mysql']), ...ofServer },
    ...(sessionsMax !== undefined && { proxy: { ...recordOf(settings['proxy']), sessionsMax } }),
  };
}

/** The settings of a new cluster whose hosts allow these sizes. Pure. */
export function withFirstSizes(settings: HostSettings, sizes: NodeSizes): HostSettings {
  return withSizes(joined(settings, firstSettings(sizes)), sizes);
}

/**
 * Sizes a joining host for itself. A size that differs from what `init` chooses on the inviting
 * host was set on purpose, and stays. So does a field that is absent. A redo log that `init` may
 * have computed, with another memory or disk than that host has now, is limited by this host's
 * disk. Pure.
 */
export function resizedSettings(
  settings: HostSettings,
  sizes: {
    readonly there: NodeSizes;
    readonly here: NodeSizes;
    readonly diskBytes?: number | null;
  },
): HostSettings {
  const written = { ...recordOf(settings['mysql']), ...recordOf(settings['proxy']) };
  const chosen = Object.entries(sizes.here).filter(
    ([field]) => written[field] === sizes.there[field as keyof NodeSizes],
  );
  const { bufferPoolMiB, redoLogMiB } = written;
  const isComputed =
    typeof redoLogMiB === 'number' && redoLogMiB <= redoLogFor(Number(bufferPoolMiB), null);
  const fittingMiB = redoLogFor(Number.POSITIVE_INFINITY, sizes.diskBytes ?? null);
  return withSizes(settings, {
    ...(isComputed && { redoLogMiB: Math.min(redoLogMiB, fittingMiB) }),
    ...Object.fromEntries(chosen),
  });
}

/** The name that the password file of an entry of `accounts.others` gets on a joining host. */
export function otherAccountFile(index: number): string {
  return `account-${index + 1}.password`;
}

export function isAccountFile(name: string): boolean {
  return Object.values<string>(accountFiles).includes(name) || /^account-\d+\.password$/.test(name);
}

/**
 * Derives a joining host's settings from the inviting host's. It keeps all that must be equal, and
 * the operator's additions, but not the zone, the priority or file paths. `snapshots.directory`
 * stays unless this host lacks it. Pure.
 */
export function joinedSettings(
  there: HostSettings,
  here: { readonly node: string; readonly listenHost: string; readonly lacksStaging?: boolean },
): HostSettings {
  const { tls: _certificate, clientAuthorityFile: _authority, ...portable } = there;
  const { zone: _zone, priority: _priority, ...shared } = portable;
  const { mysqld: _program, ...mysql } = recordOf(there['mysql']);
  const { directory: _staging, ...snapshots } = recordOf(there['snapshots']);
  const accounts = Object.keys(accountFiles).flatMap((role) => {
    const account = recordOf(there['accounts'])[role];
    if (account === undefined || account === null) return [];
    const passwordFile = accountFiles[role as keyof typeof accountFiles];
    return [[role, { ...recordOf(account), passwordFile }] as const];
  });
  const named = recordOf(there['accounts'])['others'];
  const others = (Array.isArray(named) ? named : []).map((account, index) => ({
    ...recordOf(account),
    passwordFile: otherAccountFile(index),
  }));
  return {
    ...shared,
    node: here.node,
    dataDirectory: dataDirectoryName,
    listen: { ...recordOf(there['listen']), host: here.listenHost },
    mysql,
    ...(here.lacksStaging === true && { snapshots }),
    accounts: {
      clusterSecretFile: accountFiles.clusterSecret,
      ...Object.fromEntries(accounts),
      ...(others.length > 0 && { others }),
    },
  };
}

/**
 * The settings for invited hosts once the membership differs from this host's file: they list the
 * current members. A node with these settings never bootstraps a cluster. Pure.
 */
export function laterSettings(
  input: HostSettings,
  now: Pick<NodeConfig, 'members' | 'node' | 'witnesses'>,
  guests: readonly MemberConfig[],
): HostSettings {
  const self = now.members.filter(({ id }) => id === now.node);
  const members = [...new Set([...self, ...guests, ...now.members])]
    .slice(0, membersMax)
    // `binraft status` lists the nodes in this order.
    .sort((left, right) => left.id.localeCompare(right.id, 'en', { numeric: true }));
  const witnesses = now.witnesses.filter((witness) => members.some(({ id }) => id === witness));
  return { ...input, members, witnesses, newcomer: true };
}

function recordOf(value: unknown): HostSettings {
  return typeof value === 'object' && value !== null ? { ...value } : {};
}

/**
 * Whether the address is this machine's. Loopback counts: a host's own name often resolves to it.
 * Pure.
 */
export function isOwnAddress(address: string, own: readonly string[]): boolean {
  return own.includes(address) || address.startsWith('127.');
}

/**
 * Returns the listen address for a node that others reach as `host`: that address if this machine
 * has it, and otherwise all interfaces. A name may resolve differently later, or to loopback on its
 * own machine, and a foreign address may be translated by NAT. Pure.
 */
export function listenHostOf(
  host: string,
  resolved: readonly string[],
  own: readonly string[],
): string {
  if (isIP(host) !== 0 && own.includes(host)) return host;
  const isIpv6 = resolved.length > 0 && resolved.every((address) => isIP(address) === 6);
  return isIpv6 ? '::' : '0.0.0.0';
}
