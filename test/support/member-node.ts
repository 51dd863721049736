import { flushCompileCache } from 'node:module';
import { SystemClock } from '../../base/clock.ts';
import { silentLogger } from '../../base/logger.ts';
import { SeededRandom } from '../../base/random.ts';
import { openLevelLogStore } from '../../log-store/index.ts';
import { linkSecurity } from '../../node/identity/node-credentials.ts';
import {
  createRaftNode,
  defaultRaftTimings,
  membershipOfVoters,
  nodeId,
  type RaftNode,
  TcpTransport,
} from '../../raft/index.ts';
import type { SnapshotStore } from '../../raft/snapshot-store.ts';
import { testCredentials } from './node-credentials.ts';

export interface MemberNodeOptions {
  readonly id: string;
  /** The directory of the Raft log. */
  readonly directory: string;
  /** Where each voter listens on this machine, itself included. */
  readonly ports: Readonly<Record<string, number>>;
  readonly seed: number;
  /** A long tick prevents spurious elections. */
  readonly tickMs?: number;
  readonly snapshots?: SnapshotStore;
}

/**
 * Opens a Raft member on a real disk and real sockets, in a process that does nothing else. A
 * failure of the member ends the process.
 */
export async function openMemberNode(options: MemberNodeOptions): Promise<RaftNode> {
  // Save the compile cache now, because a killed process never writes it.
  flushCompileCache();
  const { id, directory, ports, seed, snapshots } = options;
  const clock = new SystemClock();
  const self = nodeId(id);
  const store = await openLevelLogStore({
    directory,
    clusterId: 'test',
    nodeId: self,
    logger: silentLogger,
  });
  const voters = Object.keys(ports).map(nodeId);
  const credentials = await testCredentials(self);
  const transport = new TcpTransport({
    self,
    listen: { host: '127.0.0.1', port: ports[self] ?? 0 },
    peers: voters
      .filter((voter) => voter !== self)
      .map((voter) => ({ id: voter, host: '127.0.0.1', port: ports[voter] ?? 0 })),
    clusterId: 'test',
    fingerprint: 'f',
    security: linkSecurity(() => credentials),
    logger: silentLogger,
    random: new SeededRandom(seed),
    clock,
  });
  const node = createRaftNode({
    config: {
      ...defaultRaftTimings,
      self,
      disk: store.disk,
      initialMembers: membershipOfVoters(voters).incoming,
    },
    random: new SeededRandom(seed + 1),
    store,
    transport,
    ...(snapshots !== undefined && { snapshots }),
    clock,
    ...(options.tickMs !== undefined && { tickMs: options.tickMs }),
    logger: silentLogger,
    onFatal: (error) => {
      process.stderr.write(`${id}: ${error}\n`);
      process.exit(1);
    },
  });
  await node.open();
  return node;
}
