import { EventEmitter, once } from 'node:events';
import type { SnapshotLender } from '../../admin/snapshot-transfer.ts';
import { assert } from '../../base/assert.ts';
import type { ClusterWatch } from '../../cluster/cluster-watch.ts';
import type { Peers } from '../../cluster/peers.ts';
import type { ClusterStatus } from '../../cluster/status/node-status.ts';
import type { CopySource } from '../../mysql-bridge/repair/copy-source.ts';
import type {
  InternalAccount,
  MySqlInstallation,
  MySqlServer,
} from '../../mysql-bridge/server/mysql-server.ts';
import { SqlConnection } from '../../mysql-bridge/server/sql-connection.ts';
import type { SnapshotPeer } from '../../mysql-bridge/snapshot/core/snapshot-status.ts';
import type { SnapshotFolderOptions } from '../../mysql-bridge/snapshot/snapshot-folder.ts';
import { SnapshotKeeper } from '../../mysql-bridge/snapshot/snapshot-keeper.ts';
import type { SnapshotLimits, SnapshotParts } from '../../mysql-bridge/snapshot/snapshot-parts.ts';
import type { SnapshotShelf } from '../../mysql-bridge/snapshot/snapshot-shelf.ts';
import type { RaftStatus } from '../../raft/raft-api.ts';
import type { SnapshotStore } from '../../raft/snapshot-store.ts';
import type { NodeConfig } from '../config/config-schema.ts';
import { dataPath } from '../directory/layout.ts';
import type { NodeOptions } from '../node-options.ts';
import type { NodeLogStore, NodeSource, NodeTransport } from '../world.ts';

const mebibyte = 1024 * 1024;
const lookMs = 5000;

/**
 * The snapshots of a node. Raft, the ledger, the bridge and the admin port need the snapshot
 * keeper, which itself needs all of them. So the keeper is built last, and they reach it through
 * this class.
 */
export class NodeSnapshots {
  readonly shelf: SnapshotShelf;
  readonly #options: Pick<NodeOptions, 'config' | 'logger' | 'world'>;
  #keeper: SnapshotKeeper | null = null;

  /** Undefined in a world without snapshots. */
  static open(
    options: Pick<NodeOptions, 'config' | 'logger' | 'world'>,
  ): Promise<NodeSnapshots> | undefined {
    const { config, logger, world } = options;
    const opening = world.openShelf?.(folderOptions(config, { clock: world.clock, logger }));
    return opening?.then((shelf) => new NodeSnapshots(shelf, options));
  }

  private constructor(
    shelf: SnapshotShelf,
    options: Pick<NodeOptions, 'config' | 'logger' | 'world'>,
  ) {
    this.shelf = shelf;
    this.#options = options;
  }

  get keeper(): SnapshotKeeper {
    assert(this.#keeper !== null, 'nobody asks for snapshots before the node is built');
    return this.#keeper;
  }

  get forRaft(): SnapshotStore {
    return {
      describe: () => this.keeper.describe(),
      install: (offer) => this.keeper.install(offer),
    };
  }

  get forRepairs(): CopySource {
    return {
      origin: () => this.shelf.origin(),
      distrust: (untilMs) => this.keeper.distrust(untilMs),
      distrustAfter: (index) => this.keeper.distrustAfter(index),
      forbidReplay: (barrier) => this.keeper.forbidReplay(barrier),
      isLogWhole: () => this.keeper.isLogWhole(),
      wantSeed: (wish) => this.keeper.wantSeed(wish),
      hasSeed: () => this.keeper.hasSeed(),
      isVerified: (copy) => this.keeper.isVerified(copy),
      inPlaceOf: (condemned) => this.keeper.inPlaceOf(condemned),
      discard: (copy) => this.keeper.discard(copy),
    };
  }

  get forAdmin(): SnapshotLender {
    return {
      mebibytesPerSecond: this.#options.config.snapshots.mebibytesPerSecond,
      lend: (wanted) => this.keeper.lend(wanted),
      holdFor: (reader) => this.keeper.holdFor(reader),
    };
  }

  build(
    parts: Pick<SnapshotParts, 'bridge' | 'ledger' | 'onDamage' | 'raft'> & {
      readonly store: NodeLogStore;
      readonly transport: NodeTransport;
      readonly source: NodeSource;
      readonly server: MySqlServer;
      readonly peers: Peers;
      readonly watch: ClusterWatch;
      readonly installation: MySqlInstallation;
      readonly account: InternalAccount;
    },
  ): void {
    const { config, logger, world } = this.#options;
    const { raft, ledger, bridge, peers, account, source } = parts;
    const { clock, openSession } = world;
    const endpoint = { kind: 'port', port: parts.server.adminPort } as const;
    const limits = { ...snapshotLimits(config), ...world.sizes?.snapshots };
    const polls = new EventEmitter();
    parts.watch.subscribeEvery(limits.lookMs, (cluster) => polls.emit('status', cluster));
    this.#keeper = new SnapshotKeeper({
      raft,
      ledger,
      bridge,
      clock,
      logger,
      shelf: this.shelf,
      limits,
      onDamage: parts.onDamage,
      mysqlVersion: parts.installation.version,
      connect: () => new SqlConnection({ ...account, endpoint }, clock, openSession),
      logBytesBehind: (index) => parts.store.bytesBehind(index),
      peers: async () => snapshotPeers(await peers.status(), raft.status),
      nextPoll: async (signal) => {
        const [cluster] = await once(polls, 'status', { signal });
        return snapshotPeers(cluster, raft.status);
      },
      openCopy: (donation, signal) => peers.openCopy(donation, signal),
      replicas: () => source.takeReaders?.() ?? [],
      isFirstReleaseLetIn: () => parts.transport.plainLinks === 'allowed',
    });
  }
}

export function folderOptions(
  { dataDirectory, snapshots }: NodeConfig,
  around: Pick<SnapshotFolderOptions, 'clock' | 'logger'>,
): SnapshotFolderOptions {
  return {
    ...around,
    directory: dataPath(dataDirectory, 'snapshots'),
    serverDirectory: dataPath(dataDirectory, 'mysql'),
    mebibytesPerSecond: snapshots.mebibytesPerSecond,
  };
}

export function snapshotLimits({ snapshots }: NodeConfig): SnapshotLimits {
  return {
    everyLogBytes: snapshots.everyLogMiB * mebibyte,
    everyMs: snapshots.everyHours * 3_600_000,
    kept: snapshots.kept,
    heldLogBytes: snapshots.heldLogMiB * mebibyte,
    bytesPerSecond: snapshots.mebibytesPerSecond * mebibyte,
    lookMs,
  };
}

/**
 * Every node that answered, and every Raft peer that did not. Non-members are included, because a
 * node that is being seeded does not know the members yet.
 */
export function snapshotPeers({ nodes }: ClusterStatus, raft: RaftStatus): readonly SnapshotPeer[] {
  const there = nodes.flatMap((member) => {
    if (member.kind !== 'reached' || member.id === raft.id || member.status.node !== member.id)
      return [];
    const { raft: theirs, mysql, snapshots } = member.status;
    if (snapshots === undefined) return [];
    if (theirs.isRemoved && raft.peers.every(({ id }) => id !== member.id)) return [];
    const { firstIndex, commitIndex, persistedIndex } = theirs;
    const told = {
      firstIndex,
      commitIndex,
      persistedIndex,
      snapshots,
      mysqlVersion: mysql.version,
      isLeader: theirs.role === 'leader',
      isPrimary: mysql.role === 'primary',
      isReplica:
        mysql.role === 'replica' &&
        mysql.rebuild === 'none' &&
        mysql.standstill === null &&
        !mysql.repair?.damage,
    };
    return [{ id: member.id, told }];
  });
  const away = raft.peers.filter(({ id }) => there.every((peer) => peer.id !== id));
  return [...there, ...away.map(({ id }) => ({ id, told: null }))];
}
