import { readFile } from 'node:fs/promises';
import { assert } from '../../base/assert.ts';
import { ownAddress } from '../../base/host.ts';
import { hostResolver } from '../../base/host-resolver.ts';
import type { ConsumerLogins } from '../../mysql-bridge/consumers/consumer-logins.ts';
import { requiresTls } from '../../mysql-bridge/server/config/login-policy.ts';
import { chosenOptions } from '../../mysql-bridge/server/options/option-names.ts';
import { GrpcPort } from '../changes/grpc/grpc-port.ts';
import type { ServiceSettings } from '../changes/grpc/service-messages.ts';
import type { NodeEndpoint } from '../changes/node-turns.ts';
import { witnessRole } from '../cluster/status/cluster-summary.ts';
import { type NodeStatus, reachedOf } from '../cluster/status/node-status.ts';
import { TopologyFeed } from '../cluster/topology-feed.ts';
import type { NodeConfig } from '../config/config-schema.ts';
import { dataPath } from '../directory/layout.ts';
import { deriveServerId } from '../identity/secrets.ts';
import type { ControlPlane, NodeShell } from '../shell.ts';
import type { NodeRaft } from '../world.ts';
import { replicaUser } from './proxy-options.ts';

interface GrpcParts {
  readonly shell: NodeShell;
  readonly control: ControlPlane;
  readonly raft: NodeRaft;
  readonly logins: ConsumerLogins;
  /** This password is valid only at this node's binlog port. */
  readonly replicaPassword: string;
}

/**
 * Opens the gRPC port if `node.yaml` has one; a simulated node never does. Rejects with FatalError
 * PORT_TAKEN.
 */
export async function openGrpcPort(parts: GrpcParts): Promise<void> {
  const { shell, control, logins } = parts;
  const { config, clock, logger, lifetime } = shell;
  const { grpcPort } = config.listen;
  if (grpcPort === null) return;
  /** The ports of the other nodes with MySQL, by node. */
  const otherPorts = new Map<string, NodeStatus['ports']>();
  let { identity } = shell.certificates;
  let authority = await authorityOf(config);
  const port = new GrpcPort({
    listen: { ...config.listen, port: grpcPort },
    settings: () => settingsOf(parts, otherPorts, authority),
    logins,
    consumers: shell.accessWatch.consumers,
    audit: shell.audit,
    peers: control.peers,
    topology: new TopologyFeed({ peers: control.peers, watch: control.watch, clock, logger }),
    clock,
    logger,
  });
  shell.accessWatch.onChange(() => port.refresh());
  shell.drain.onChange(() => port.refresh());
  // Each poll also picks up new certificates.
  control.watch.subscribe((cluster) => {
    for (const { node, mysql, ports } of reachedOf(cluster))
      if (node !== config.node && mysql.role !== witnessRole) otherPorts.set(node, ports);
    port.refresh();
    if (identity === shell.certificates.identity) return;
    identity = shell.certificates.identity;
    void authorityOf(config).then((renewed) => {
      authority = renewed;
    });
  });
  await lifetime.open(port);
}

function settingsOf(
  { shell, raft, replicaPassword }: GrpcParts,
  otherPorts: ReadonlyMap<string, NodeStatus['ports']>,
  authority: string,
): ServiceSettings {
  const { config, certificates, accessWatch } = shell;
  assert(certificates.identity !== null, 'a node that serves gRPC has a certificate');
  const { certificate } = certificates.identity;
  const own = { kind: 'tcp', host: ownAddress(config.listen.host) } as const;
  // With certificates of the user's own, another node must share an issuer with this node's chain.
  const tls =
    config.tls === null ? { ca: authority } : { ca: certificate, allowPartialTrustChain: true };
  const others = config.members.flatMap(({ id, host }): NodeEndpoint[] => {
    const port = otherPorts.get(id)?.binlog;
    return port === undefined ? [] : [{ kind: 'tcp', host, port, tls }];
  });
  const ownTls = requiresTls(chosenOptions(config.mysql.options))
    ? { rejectUnauthorized: false }
    : undefined;
  const readOnlyPorts = config.members.flatMap(({ id, host }) => {
    const isOwn = id === config.node;
    const port = isOwn ? config.listen.readOnlyPort : otherPorts.get(id)?.readOnly;
    if (port === undefined) return [];
    const endpoint: NodeEndpoint = isOwn
      ? { ...own, port, tls: ownTls }
      : { kind: 'tcp', host, port, tls };
    return [[id, { endpoint, serverId: deriveServerId(config.clusterId, id) }] as const];
  });
  return {
    identity: certificates.identity,
    binlogAccount: accessWatch.known.valid.binlog,
    administrator: accessWatch.known.valid.administrator,
    isAdministratorChecked: accessWatch.known.admitted.administrator === null,
    ownAccount: { user: replicaUser, password: replicaPassword },
    ownBinlogPort: { ...own, port: config.listen.binlogPort },
    otherBinlogPorts: others,
    readWritePort: { ...own, port: config.listen.readWritePort },
    readOnlyPorts: Object.fromEntries(readOnlyPorts),
    knownAddresses: hostResolver.known,
    isServing: raft.status.leaderId !== null && shell.drain.state === 'none',
  };
}

/** Empty if somebody has removed the file: no other node is trusted then. */
function authorityOf({ dataDirectory }: NodeConfig): Promise<string> {
  return readFile(dataPath(dataDirectory, 'authority'), 'utf8').catch(() => '');
}
