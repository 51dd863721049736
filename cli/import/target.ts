import { lookup } from 'node:dns/promises';
import { messageOf } from '../../base/errors.ts';
import { readAddress } from '../../base/host.ts';
import { ownAddresses } from '../../base/own-addresses.ts';
import { secureTransport } from '../../mysql-bridge/server/config/login-policy.ts';
import { witnessRole } from '../../node/cluster/status/cluster-summary.ts';
import { type NodeStatus, reachedOf } from '../../node/cluster/status/node-status.ts';
import { readNodeConfig } from '../../node/config/config.ts';
import { readExactPassword } from '../../node/config/secret-files.ts';
import type { AdminAddress } from '../client/admin-client.ts';
import { fetchCluster } from '../client/admin-client.ts';
import { isThisMachine, UnauthorizedError } from '../client/administrator.ts';
import { trustedNode } from '../client/node-trust.ts';
import type { ImportTarget } from './cluster-connection.ts';
import type { LoginRules } from './login-obstacles.ts';

export interface TargetOptions {
  readonly admin: AdminAddress;
  readonly user: string;
  /** If empty, the password is read from the configuration of the node on this machine. */
  readonly passwordFile: string;
}

/** Finds the read-write port of the node with this admin port, and the administrator's login. */
export async function findTarget(options: TargetOptions): Promise<ImportTarget> {
  const { admin, user, passwordFile } = options;
  const cluster = await fetchCluster(admin);
  const { askedNode, nodes } = cluster;
  const asked = nodes.find(({ id }) => id === askedNode);
  if (asked?.kind !== 'reached') throw new UnauthorizedError('the node does not report its ports');
  const { ports, files } = asked.status;
  await trustedNode(admin.host, admin.authority);
  const configFile = (await isThisMachine(admin.host)) ? (files?.config ?? null) : null;
  const target = {
    configFile,
    host: admin.host,
    port: ports.readWrite,
    user,
    authority: admin.authority ?? null,
    admins: [
      admin,
      ...reachedOf(cluster)
        .flatMap((other) => readAddress(other.admin ?? '') ?? [])
        .map(({ host, port }) => ({ ...admin, host: host ?? admin.host, port })),
    ],
    others: reachedOf(cluster)
      .filter(({ node, mysql }) => node !== askedNode && mysql.role !== witnessRole)
      .map((other) => ({
        host: readAddress(other.admin ?? '')?.host ?? admin.host,
        port: other.ports.readWrite,
      })),
  };
  if (passwordFile !== '') return { ...target, password: readExactPassword(passwordFile) };
  return { ...target, ...administratorOf(configFile) };
}

/** Whom the nodes admit now. One without MySQL does not report its settings. */
export async function readLoginRules(target: ImportTarget): Promise<LoginRules> {
  const nodes = (await readNodes(target.admins ?? [])).filter(
    ({ sharedOptions }) => sharedOptions !== undefined,
  );
  const seesClients =
    nodes.length > 0 &&
    nodes.every(({ loginSettings = {} }) => 'mysql.clientAddresses' in loginSettings);
  return {
    addresses: seesClients ? 'any' : await addressesOf(target),
    requiresTls: nodes.some(({ sharedOptions = {} }) => secureTransport in sharedOptions),
    takesCertificates: nodes.every(
      ({ loginSettings = {} }) => 'clientAuthorityFile' in loginSettings,
    ),
  };
}

async function readNodes([admin, ...others]: readonly AdminAddress[]): Promise<
  readonly NodeStatus[]
> {
  return admin === undefined
    ? []
    : await fetchCluster(admin).then(reachedOf, () => readNodes(others));
}

/** The addresses of the target node, as far as they are known on this machine. */
async function addressesOf({ host }: ImportTarget): Promise<readonly string[]> {
  if (await isThisMachine(host)) return ownAddresses();
  return (await lookup(host, { all: true })).map(({ address }) => address);
}

/** The passwords of the cluster's own accounts, as far as this process can read them. */
export function ownPasswordsOf({
  configFile,
  user,
  password,
}: ImportTarget): ReadonlyMap<string, string> {
  const known = new Map([[user, password]]);
  try {
    const app = configFile ? readNodeConfig(configFile).accounts.app : null;
    return app === null ? known : known.set(app.user, readExactPassword(app.passwordFile));
  } catch {
    return known;
  }
}

function administratorOf(config: string | null): Pick<ImportTarget, 'user' | 'password'> {
  if (config === null) throw new UnauthorizedError('this needs an administrator');
  try {
    const { administrator } = readNodeConfig(config).accounts;
    if (administrator === null) throw new UnauthorizedError(`${config} names no administrator`);
    const password = readExactPassword(administrator.passwordFile);
    return { user: administrator.user, password };
  } catch (thrown) {
    if (thrown instanceof UnauthorizedError) throw thrown;
    throw new UnauthorizedError(messageOf(thrown));
  }
}
