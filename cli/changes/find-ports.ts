import { messageOf } from '../../base/errors.ts';
import { readAddress } from '../../base/host.ts';
import { trustAnchors } from '../../base/trust-anchors.ts';
import type { InternalAccount } from '../../mysql-bridge/server/mysql-server.ts';
import type { ReplicaPort, ReplicaPorts } from '../../node/changes/copy/copy-replica.ts';
import { ChangesError } from '../../node/changes/errors.ts';
import type { NodeEndpoint, NodePorts } from '../../node/changes/node-turns.ts';
import { witnessRole } from '../../node/cluster/status/cluster-summary.ts';
import {
  type ClusterStatus,
  type NodeStatus,
  reachedOf,
} from '../../node/cluster/status/node-status.ts';
import { readAppAccount, readNodeConfig } from '../../node/config/config.ts';
import { deriveServerId } from '../../node/identity/secrets.ts';
import { type AdminAddress, fetchCluster } from '../client/admin-client.ts';
import { isThisMachine, UnauthorizedError } from '../client/administrator.ts';
import { trustedNode } from '../client/node-trust.ts';

export interface PortSearch {
  readonly admin: AdminAddress;
  /** Binlog ports. If any are given, no admin port is asked. */
  readonly nodes: readonly { readonly host: string; readonly port: number }[];
  /** Null: the passwords are read from the files of the node on this host. */
  readonly account: InternalAccount | null;
}

/** The binlog ports, which also forward the administrator's queries to the primary. */
export interface FoundPorts {
  readonly binlog: NodePorts;
  readonly primary: NodePorts | null;
  /** Only an admin port tells which replicas are healthy. */
  readonly replicas?: ReplicaPorts;
}

export async function findPorts({ admin, nodes, account }: PortSearch): Promise<FoundPorts> {
  if (nodes.length > 0) {
    if (account === null) throw needsPassword('--nodes needs a password');
    const endpoints = await Array.fromAsync(nodes, ({ host, port }) =>
      endpointOf(host, port, admin.authority),
    );
    const ports = { account, endpoints: () => Promise.resolve(endpoints) };
    return { binlog: ports, primary: ports };
  }
  const cluster = await fetchCluster(admin).catch((thrown: unknown) => {
    if (!(thrown instanceof UnauthorizedError)) throw thrown;
    const reason = 'the admin port names the nodes only to an administrator';
    throw needsPassword(`${reason}, so list their binlog ports with --nodes`);
  });
  const known = new KnownNodes(admin, cluster);
  const endpoints = (): Promise<readonly NodeEndpoint[]> => known.endpoints();
  const { reader, administrator } =
    account === null
      ? await accountsOfHost(admin, cluster)
      : { reader: account, administrator: account };
  return {
    binlog: { account: reader, endpoints },
    primary: administrator && { account: administrator, endpoints },
    replicas: { status: () => known.status(), portOf: (status) => known.readOnlyPortOf(status) },
  };
}

/** The nodes with MySQL that have answered so far. The list follows changes of the membership. */
class KnownNodes {
  readonly #first: AdminAddress;
  readonly #nodes = new Map<string, { readonly admin: AdminAddress; readonly port: number }>();
  #isFresh = true;

  constructor(first: AdminAddress, cluster: ClusterStatus) {
    this.#first = first;
    this.#learn(first, cluster);
  }

  async endpoints(): Promise<readonly NodeEndpoint[]> {
    if (!this.#isFresh) await this.status();
    this.#isFresh = false;
    return await Array.fromAsync([...this.#nodes.values()], ({ admin, port }) =>
      endpointOf(admin.host, port, admin.authority),
    );
  }

  /** Null if no node answers. */
  async status(): Promise<ClusterStatus | null> {
    for (const admin of [this.#first, ...[...this.#nodes.values()].map((one) => one.admin)]) {
      const cluster = await fetchCluster(admin).catch(() => null);
      if (cluster === null) continue;
      this.#learn(admin, cluster);
      return cluster;
    }
    return null;
  }

  async readOnlyPortOf({ node, clusterId, ports }: NodeStatus): Promise<ReplicaPort | undefined> {
    const admin = this.#nodes.get(node)?.admin;
    const endpoint = admin && (await endpointOf(admin.host, ports.readOnly, admin.authority));
    return endpoint && { endpoint, serverId: deriveServerId(clusterId, node) };
  }

  #learn(asked: AdminAddress, cluster: ClusterStatus): void {
    const isAsked = ({ node }: { readonly node: string }): number =>
      Number(node === cluster.askedNode);
    const statuses = reachedOf(cluster).toSorted((left, right) => isAsked(right) - isAsked(left));
    for (const status of statuses.filter(({ mysql }) => mysql.role !== witnessRole)) {
      const host = (isAsked(status) ? null : readAddress(status.admin ?? '')?.host) ?? asked.host;
      const admin = { ...asked, host, port: status.ports.admin };
      this.#nodes.set(status.node, { admin, port: status.ports.binlog });
    }
  }
}

/** Rejects with NODE_UNVERIFIED. */
async function endpointOf(
  named: string,
  port: number,
  given: string | undefined,
): Promise<NodeEndpoint> {
  const { host, authority } = await trustedNode(named, given);
  const tls =
    authority === null ? { rejectUnauthorized: false } : { ca: trustAnchors(authority, 'servers') };
  return { kind: 'tcp', host, port, tls };
}

async function accountsOfHost(
  admin: AdminAddress,
  cluster: ClusterStatus,
): Promise<{ readonly reader: InternalAccount; readonly administrator: InternalAccount | null }> {
  const file = reachedOf(cluster).find(({ node }) => node === cluster.askedNode)?.files?.config;
  if (typeof file !== 'string' || !(await isThisMachine(admin.host)))
    throw needsPassword('the node runs on another host');
  try {
    const { accounts } = readNodeConfig(file);
    const administrator = accounts.administrator && readAppAccount(accounts.administrator);
    const reader = accounts.binlog === null ? administrator : readAppAccount(accounts.binlog);
    if (reader === null) throw new Error(`${file} names neither of these accounts`);
    return { reader, administrator };
  } catch (thrown) {
    throw needsPassword(messageOf(thrown));
  }
}

function needsPassword(reason: string): ChangesError {
  const message = `${reason}: give --password-file FILE for the account administrator, or together with --user binlog`;
  return new ChangesError('CHANGES_ACCESS_DENIED', message);
}
