import { decodeChecked, encodeChecked } from '../../../base/checked-json.ts';
import type { StateFile } from '../../../base/state-file.ts';
import type { CheckpointFiles } from '../../../mysql-bridge/replication/ledger/ledger-checkpoint.ts';
import type { SnapshotLimits } from '../../../mysql-bridge/storage/snapshot/snapshot-parts.ts';
import type { NodeConfig } from '../../../node/config/config-schema.ts';
import { checkMembers } from '../../../node/config/known-members.ts';
import { dataLayout } from '../../../node/directory/layout.ts';
import type { NodeLogStore, World } from '../../../node/world.ts';
import type { AccountList, ReadMode } from '../../../proxy/options.ts';
import type { RaftConfig } from '../../../raft/core/config.ts';
import { RaftMachine } from '../../../raft/core/machine.ts';
import type { Member } from '../../../raft/core/membership.ts';
import type { NodeId } from '../../../raft/core/types.ts';
import { RaftNode } from '../../../raft/index.ts';
import type { OriginRecord } from '../../../raft/origin/origin-file.ts';
import { unusedCredentials } from '../../support/node-credentials.ts';
import type { RaftChecker } from '../checkers/raft-checker.ts';
import type { Datagrams } from '../kernel/datagrams.ts';
import type { Network } from '../kernel/network.ts';
import type { SimLogDisk } from '../kernel/sim-log-disk.ts';
import { SimLogStore } from '../kernel/sim-log-store.ts';
import type { SimProcess } from '../kernel/sim-process.ts';
import { ObservedMachine } from '../raft/observed-machine.ts';
import { type AdminConnections, adminSessions } from './admin-port.ts';
import { binlogFilesOf } from './binlog-access.ts';
import type { CheckpointFile } from './checkpoint-file.ts';
import type { Greetings } from './greetings.ts';
import type { MysqldHost } from './mysqld-host.ts';
import { type DumpConnections, type DumpObserver, SimDump } from './sim-dump.ts';
import { simExaminer } from './sim-examiner.ts';
import { simReview } from './sim-review.ts';
import { SimRowTransaction } from './sim-row-transaction.ts';
import { SimServer } from './sim-server.ts';
import type { SimSnapshotStorageOptions } from './sim-snapshot-storage.ts';
import { SimSnapshotStorage } from './sim-snapshot-storage.ts';
import { SimSource, type SourceConnections } from './sim-source.ts';
import { type ProxyWires, simPlatform } from './sim-workers.ts';
import { SimClusterLink, type StatusConnections, StatusPort } from './status-port.ts';
import { type StreamMessage, StreamTransport } from './stream-transport.ts';

/** Everything that carries something between processes, shared by all nodes of a run. */
export interface Wires {
  readonly network: Network;
  readonly raft: Datagrams<StreamMessage>;
  readonly greetings: Greetings;
  readonly admin: AdminConnections;
  readonly dump: DumpConnections;
  readonly source: SourceConnections;
  readonly status: StatusConnections;
  readonly proxy: ProxyWires;
}

/** The settings that a seed draws for the nodes of a run. */
export interface NodeSettings {
  readonly placementOf: (id: string) => { readonly zone?: string; readonly priority?: number };
  readonly tickMs: number;
  readonly readMode: ReadMode;
  readonly isThrifty: boolean;
  readonly workers: number;
  readonly confirmOnce: AccountList;
  readonly fragmentBytesMax: number;
  /** Entries between two checkpoints of the ledger; 0 writes none. */
  readonly checkpointEntries: number;
  readonly snapshots: Partial<SnapshotLimits> & Pick<SimSnapshotStorageOptions, 'pieceMs'>;
  /** No disk has space for a second copy of the data. */
  readonly hasSmallDisks: boolean;
  /** A witness has no space for more of the log than the other members need. */
  readonly hasSmallWitness: boolean;
  readonly diesWithParent: boolean;
  readonly probeTimeoutMs: number;
  readonly diskTimeoutMs: number;
  readonly transferDeadlineMs: number;
  readonly readerHoldMs: number;
  readonly flowLimitSeconds: number;
  readonly raftLimits: Pick<
    RaftConfig,
    'appendEntriesMax' | 'appendBytesMax' | 'uncommittedBytesMax'
  >;
}

/** The files of a declared member. */
export interface Declaration {
  read(): NodeConfig['members'];
  keep(members: NodeConfig['members']): void;
  discardData(): void;
}

/** The machine on which one node process starts. */
export interface SimWorldOptions {
  readonly process: SimProcess;
  readonly disk: SimLogDisk;
  readonly mysqld: MysqldHost;
  readonly checkpoint: CheckpointFile;
  readonly stateFiles: Map<string, string>;
  readonly snapshotStorage: Pick<SimSnapshotStorageOptions, 'disk' | 'observer'>;
  /** It votes and stores, without a server. */
  readonly isWitness: boolean;
  readonly initialMembers: readonly Member[];
  /**
   * Somebody edited the list of members in `node.yaml`. A file that is right names all nodes that
   * there will ever be, which no log knows.
   */
  readonly isFileWrong: boolean;
  /** Null unless the members are declared. */
  readonly declaration: Declaration | null;
  readonly wires: Wires;
  readonly settings: NodeSettings;
  readonly dumpObserver: DumpObserver;
  readonly raftCheckers: readonly RaftChecker[];
  readonly onRaft: (raft: RaftNode) => void;
  readonly onAdminPort: (port: StatusPort) => void;
}

const noCheckpoint: CheckpointFiles = {
  read: () => Promise.resolve(null),
  replace: () => Promise.resolve(),
};

/** The world of a node in the simulation. `DESIGN.md` says what is real in it. */
export function simWorld(options: SimWorldOptions): World {
  const { process, mysqld, checkpoint, wires, settings } = options;
  const { simulation, clock, host } = process;
  const { checkpointEntries, diesWithParent, fragmentBytesMax, snapshots } = settings;
  const server = mysqld.name;
  const snapshotDisk = options.snapshotStorage.disk;
  snapshotDisk.isSmall = settings.hasSmallDisks;
  const adminWire = { process, connections: wires.status };
  const link = new SimClusterLink(adminWire);
  return {
    clock,
    random: (purpose) => simulation.random(`${purpose} ${host.name}`),
    readSecrets: () => ({ secret: 'secret', oldSecret: null }),
    readAccount: ({ user }) => ({ user, password: 'secret' }),
    readDeclaration: () => ({ clusterId: 'simulated', members: options.declaration?.read() ?? [] }),
    keepMembers: (_, { members }) => options.declaration?.keep(members),
    nodeCredentials: () => Promise.resolve(unusedCredentials),
    secretCheck: () => Promise.resolve(''),
    exists: () => mysqld.program !== null,
    freeBytes: () => Promise.resolve(settings.hasSmallWitness ? 0 : Number.MAX_SAFE_INTEGER),
    openLogStore: async (log, config) => openLogStore(options, config, log),
    ...raftOf(options),
    createServer: () =>
      new SimServer({ process, mysqld, connections: wires.admin, diesWithParent }),
    openSnapshotStorage: async () =>
      new SimSnapshotStorage({ ...options.snapshotStorage, ...snapshots, process, mysqld }),
    stateFile: (path) => simStateFile(options, path),
    createExaminer: () => simExaminer(process, mysqld, simStateFile(options, 'damage.json')),
    createReview: () => simReview(process, mysqld),
    comparedNode: (id, session) => link.comparedNode(id, session),
    openRowTransaction: () => new SimRowTransaction(process, mysqld),
    openSession: adminSessions({ process, connections: wires.admin, server }),
    openDump: ({ loginTimeoutMs, replicaUuid }) =>
      SimDump.open({
        process,
        connections: wires.dump,
        server,
        replicaUuid,
        timeoutMs: loginTimeoutMs,
        observer: options.dumpObserver,
      }),
    createSource: (source) => new SimSource({ process, connections: wires.source }, source),
    proxyPlatform: simPlatform(process, wires.proxy),
    createAdmin: (admin) => {
      const port = new StatusPort({ ...adminWire, mysqld }, link, admin);
      options.onAdminPort(port);
      return port;
    },
    createClusterLink: () => link,
    files: {
      checkpoint: checkpointEntries === 0 ? noCheckpoint : checkpoint.filesOf(process),
      binlog: binlogFilesOf(mysqld, process),
    },
    sizes: {
      // Small ones, so that a scan for what a server lacks begins at a mark, too.
      ledger: { checkpointEntries: checkpointEntries || Infinity, markEntries: 16, marksMax: 32 },
      fragmentBytesMax,
      snapshots,
    },
  };
}

function simStateFile({ process, stateFiles }: SimWorldOptions, path: string): StateFile {
  return {
    path,
    read: () => {
      const text = stateFiles.get(path) ?? null;
      const isOfOldCluster = path.endsWith(dataLayout.origin) && process.simulation.seed % 3 === 0;
      return Promise.resolve(isOfOldCluster && text !== null ? withoutDigest(text) : text);
    },
    replace: async (text) => {
      await process.clock.delay(5);
      if (process.act()) stateFiles.set(path, text);
    },
  };
}

/** The record of a log that version 0.5.0 has begun. */
function withoutDigest(text: string): string {
  const record = decodeChecked(text) as OriginRecord;
  const origin = record.origin && { ...record.origin, founding: null };
  return encodeChecked({ ...record, origin });
}

function openLogStore(
  { process, disk, isFileWrong }: SimWorldOptions,
  config: NodeConfig,
  log: Parameters<World['openLogStore']>[0],
): NodeLogStore {
  const store = new SimLogStore(process, disk, log);
  if (isFileWrong) checkMembers(store.opened, config);
  const bytesAfter = (index: number): Promise<number> => {
    const later = disk.content.entries.filter((entry) => entry.index > index);
    return Promise.resolve(later.reduce((sum, { payload }) => sum + payload.length, 0));
  };
  return Object.assign(store, { disk: disk.identity, bytesAfter });
}

/** Builds Raft with the checkers attached. */
function raftOf(options: SimWorldOptions): Pick<World, 'createRaft' | 'createTransport'> {
  const { process, disk, isWitness, initialMembers, wires, settings, raftCheckers } = options;
  let machine: ObservedMachine | null = null;
  return {
    createTransport: ({
      self,
      peers,
      clusterId,
      fingerprint,
      initialMembers: listed = '',
      origins,
    }) => {
      const hosts = new Map(peers.map(({ id, host }) => [id, host]));
      const hostOf = (peer: NodeId): string => hosts.get(peer) ?? peer;
      wires.greetings.listen(process.host.name, {
        cluster: () => {
          const isInitial = transport.membershipIndex === 0 && initialMembers.length > 0;
          return { clusterId, fingerprint, initialMembers: isInitial ? listed : '' };
        },
        origin: () => origins?.origin ?? null,
        admit: (from, origin) => transport.admit(from, origin),
      });
      process.onDeath(() => wires.greetings.hangUp(process.host.name));
      const transport: StreamTransport = new StreamTransport({
        self,
        process,
        network: wires.network,
        datagrams: wires.raft,
        processOf: (peer) => `${hostOf(peer)}/sidecar`,
        origins,
        greet: (peer) => wires.greetings.greet(self, peer, hostOf(peer)),
        onSend: (to, message) => {
          if (machine === null) return;
          for (const checker of raftCheckers) checker.sent?.(machine, to, message);
        },
      });
      return Object.assign(transport, { peers: [] });
    },
    createRaft: ({ config: usual, ...others }) => {
      const config = {
        ...usual,
        ...settings.raftLimits,
        initialMembers,
        isStateless: isWitness,
      };
      machine = new ObservedMachine({
        id: config.self,
        disk,
        process,
        machine: new RaftMachine({
          config,
          random: others.random,
          restored: others.store.opened,
        }),
        checkers: raftCheckers,
      });
      const raft = new RaftNode({
        ...others,
        config,
        machine,
        afterPendingIo: (callback) => process.afterPendingIo(callback),
      });
      options.onRaft(raft);
      // Log reads need not yield, because the simulation has no event loop.
      return Object.assign(raft, { turn: () => Promise.resolve() });
    },
  };
}
