import { EventEmitter, once } from 'node:events';
import { join } from 'node:path';
import { assert } from '../../base/assert.ts';
import type { CopySource } from '../../mysql-bridge/consistency/repair/copy-source.ts';
import { distrustOf } from '../../mysql-bridge/consistency/repair/core/data-states.ts';
import type { TransactionLedgerOptions } from '../../mysql-bridge/replication/ledger/ledger-options.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import type {
  InternalAccount,
  MySqlInstallation,
  MySqlServer,
} from '../../mysql-bridge/server/mysql-server.ts';
import type { SnapshotPeer } from '../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import type { LogStart } from '../../mysql-bridge/storage/snapshot/log-start.ts';
import type { SnapshotDirectoryOptions } from '../../mysql-bridge/storage/snapshot/snapshot-directory.ts';
import { SnapshotManager } from '../../mysql-bridge/storage/snapshot/snapshot-manager.ts';
import type {
  SnapshotLimits,
  SnapshotParts,
} from '../../mysql-bridge/storage/snapshot/snapshot-parts.ts';
import type { SnapshotStorage } from '../../mysql-bridge/storage/snapshot/snapshot-storage.ts';
import type { RaftStatus } from '../../raft/raft-api.ts';
import type { SnapshotStore } from '../../raft/snapshot-store.ts';
import type { CloneHost } from '../admin/clone-routes.ts';
import type { SnapshotLender } from '../admin/snapshot-transfer.ts';
import type { ClusterWatch } from '../cluster/cluster-watch.ts';
import type { Peers } from '../cluster/peers.ts';
import type { ClusterStatus } from '../cluster/status/node-status.ts';
import { isFitForCopies, serverHealthOf } from '../cluster/status/server-health.ts';
import { hasSnapshotSpace } from '../cluster/status/snapshot-space.ts';
import type { NodeConfig } from '../config/config-schema.ts';
import { dataPath } from '../directory/layout.ts';
import type { NodeOptions } from '../node-options.ts';
import type { NodeLogStore, NodeSource, NodeTransport } from '../world.ts';

const mebibyte = 1024 * 1024;
const pollMs = 5000;
const logBytesMin = 32 * mebibyte;
const heldLogMiBMin = 10_240;
/** For a node with standing snapshots whose `node.yaml` does not set them. */
const standingDefaults = { everyHours: 24, kept: 2 } as const;

/**
 * The snapshots of a node. Raft, the ledger, the bridge and the admin port need the snapshot
 * manager, which itself needs all of them. So it is built last, and they reach it through this
 * class.
 */
export class NodeSnapshots {
  readonly storage: SnapshotStorage;
  readonly #options: Pick<NodeOptions, 'config' | 'logger' | 'world'>;
  #manager: SnapshotManager | null = null;

  static async open(
    options: Pick<NodeOptions, 'config' | 'logger' | 'world'>,
  ): Promise<NodeSnapshots> {
    const { config, logger, world } = options;
    const storage = await world.openSnapshotStorage(
      storageOptions(config, { clock: world.clock, logger }),
    );
    return new NodeSnapshots(storage, options);
  }

  private constructor(
    storage: SnapshotStorage,
    options: Pick<NodeOptions, 'config' | 'logger' | 'world'>,
  ) {
    this.storage = storage;
    this.#options = options;
  }

  get manager(): SnapshotManager {
    assert(this.#manager !== null, 'nobody asks for snapshots before the node is built');
    return this.#manager;
  }

  get forRaft(): SnapshotStore {
    return {
      describe: () => this.manager.describe(),
      install: (offer) => this.manager.install(offer),
    };
  }

  get forAdmin(): SnapshotLender & CloneHost {
    const { mysql, snapshots } = this.#options.config;
    return {
      mebibytesPerSecond: snapshots.mebibytesPerSecond,
      mysqlAdminPort: mysql.adminPort,
      lend: (wanted) => this.manager.lend(wanted),
      holdFor: (reader) => this.manager.holdFor(reader),
      logStartAt: (index) => this.manager.logStartAt(index),
      donor: () => this.manager.donor,
    };
  }

  /** The records of what the log held before its first entry, for the ledger. */
  get forLedger(): NonNullable<TransactionLedgerOptions['snapshots']> {
    const { storage } = this;
    return {
      get held(): readonly LogStart[] {
        return [...storage.held, ...storage.starts].toSorted(
          (left, right) => left.index - right.index,
        );
      },
    };
  }

  get forRepairs(): CopySource {
    const source = (): CopySource => this.manager.rebuilds;
    return {
      origin: () => source().origin(),
      distrust: (untilMs) => source().distrust(untilMs),
      distrustAfter: (index) => source().distrustAfter(index),
      forbidReplay: (barrier) => source().forbidReplay(barrier),
      isLogWhole: () => source().isLogWhole(),
      wantSeed: (request) => source().wantSeed(request),
      hasSeed: () => source().hasSeed(),
      isVerified: (copy) => source().isVerified(copy),
      replacementData: (cause) => source().replacementData(cause),
      discard: (copy) => source().discard(copy),
      cloneSpaceFault: () => source().cloneSpaceFault(),
      canDeleteData: () => source().canDeleteData(),
      deleteData: () => source().deleteData(),
    };
  }

  build(
    parts: Pick<SnapshotParts, 'bridge' | 'checks' | 'ledger' | 'onDamage' | 'raft'> & {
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
    parts.watch.subscribeEvery(limits.pollMs, (cluster) => polls.emit('status', cluster));
    this.#manager = new SnapshotManager({
      raft,
      ledger,
      bridge,
      clock,
      logger,
      storage: this.storage,
      limits,
      checks: parts.checks,
      onDamage: parts.onDamage,
      installation: parts.installation,
      account,
      connect: () => new SqlConnection({ ...account, endpoint }, clock, openSession),
      logBytesAfter: (index) => parts.store.bytesAfter(index),
      lostIndex: () => parts.store.repairer?.lostIndex ?? null,
      peers: async () => snapshotPeers(await peers.status(), raft.status),
      nextPoll: async (signal) => {
        const [cluster] = await once(polls, 'status', { signal });
        return snapshotPeers(cluster, raft.status);
      },
      donors: peers.donors,
      replicas: () => source.takeReaders?.() ?? [],
    });
  }
}

export function storageOptions(
  { clusterId, node, dataDirectory, snapshots }: NodeConfig,
  context: Pick<SnapshotDirectoryOptions, 'clock' | 'logger'>,
): SnapshotDirectoryOptions {
  const { directory, mebibytesPerSecond } = snapshots;
  return {
    ...context,
    ...snapshotPaths(dataDirectory),
    // Several nodes may be given the same directory.
    otherDirectory: directory === null ? undefined : join(directory, `${clusterId}-${node}`),
    mebibytesPerSecond,
  };
}

export function snapshotPaths(
  dataDirectory: string,
): Pick<
  SnapshotDirectoryOptions,
  'directory' | 'serverDirectory' | 'logDirectory' | 'logStartsPath'
> {
  return {
    directory: dataPath(dataDirectory, 'snapshots'),
    serverDirectory: dataPath(dataDirectory, 'mysql'),
    logDirectory: dataPath(dataDirectory, 'log'),
    logStartsPath: dataPath(dataDirectory, 'logStarts'),
  };
}

export function snapshotLimits({ snapshots }: NodeConfig): SnapshotLimits {
  return {
    everyLogBytes: snapshots.everyLogMiB * mebibyte,
    everyMs: (snapshots.everyHours ?? standingDefaults.everyHours) * 3_600_000,
    kept: snapshots.kept ?? standingDefaults.kept,
    isStandingAskedFor: snapshots.everyHours !== null || snapshots.kept !== null,
    logBytesMin,
    heldLogBytes: (snapshots.heldLogMiB ?? heldLogMiBMin) * mebibyte,
    isHeldLogFixed: snapshots.heldLogMiB !== null,
    bytesPerSecond: snapshots.mebibytesPerSecond * mebibyte,
    pollMs,
  };
}

/**
 * Every node that answered, and every Raft peer that did not. Non-members are included, because a
 * node that is being seeded does not know the members yet.
 */
export function snapshotPeers({ nodes }: ClusterStatus, raft: RaftStatus): readonly SnapshotPeer[] {
  const reached = nodes.flatMap((member) => {
    if (member.kind !== 'reached' || member.id === raft.id || member.status.node !== member.id)
      return [];
    const { raft: theirs, mysql, snapshots } = member.status;
    if (snapshots === undefined) return [];
    if (theirs.isRemoved && raft.peers.every(({ id }) => id !== member.id)) return [];
    const { firstIndex, commitIndex, persistedIndex } = theirs;
    const health = serverHealthOf(member.status);
    const reported = {
      firstIndex,
      commitIndex,
      persistedIndex,
      appliedIndex: mysql.appliedIndex,
      clockMs: member.status.clockMs,
      snapshots,
      mysqlVersion: mysql.version,
      hasData: health.data !== 'discarded',
      distrust: distrustOf(health.data),
      hasSnapshotSpace: hasSnapshotSpace(member.status),
      isLeader: theirs.role === 'leader',
      isPrimary: health.phase === 'primary',
      isReplica: isFitForCopies(health),
    };
    return [{ id: member.id, reported }];
  });
  const unreached = raft.peers.filter(({ id }) => reached.every((peer) => peer.id !== id));
  return [...reached, ...unreached.map(({ id }) => ({ id, reported: null }))];
}
