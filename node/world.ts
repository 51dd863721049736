import type { Clock } from '../base/clock.ts';
import type { dialPort } from '../base/dial-port.ts';
import type { ReadFile } from '../base/file-reader.ts';
import type { HostResolver } from '../base/host-resolver.ts';
import type { Random } from '../base/random.ts';
import type { StateFile } from '../base/state-file.ts';
import type { LevelLogStoreOptions } from '../log-store/index.ts';
import type { LogRepairer } from '../log-store/log-repairer.ts';
import type { ComparedNode } from '../mysql-bridge/consistency/compare/compare-protocol.ts';
import type { TablespaceAges } from '../mysql-bridge/consistency/compare/tablespace-ages.ts';
import type { ExaminerOptions } from '../mysql-bridge/consistency/examine/mysql-examiner.ts';
import type { ServerExaminer } from '../mysql-bridge/consistency/repair/server-examiner.ts';
import type { RowTransaction } from '../mysql-bridge/consistency/row-repair/row-transaction.ts';
import type { BinlogFiles } from '../mysql-bridge/replication/cut/binlog-cut.ts';
import type { BinlogIntakeOptions } from '../mysql-bridge/replication/intake/binlog-intake.ts';
import type { IntakeReview } from '../mysql-bridge/replication/intake/intake-review.ts';
import type { CheckpointFiles } from '../mysql-bridge/replication/ledger/ledger-checkpoint.ts';
import type { LedgerLimits } from '../mysql-bridge/replication/ledger/ledger-options.ts';
import type { ReadableLog } from '../mysql-bridge/replication/ledger/log-reader.ts';
import type { Replay, ReplayOptions } from '../mysql-bridge/replication/replay/replay.ts';
import type { ReviewOptions } from '../mysql-bridge/replication/review/review.ts';
import type { ScheduledEvents } from '../mysql-bridge/replication/role/bridge-parts.ts';
import type {
  SourceServer,
  SourceServerOptions,
} from '../mysql-bridge/replication/source/source-server.ts';
import type { AppAccount } from '../mysql-bridge/server/accounts/app-account.ts';
import type { OpenSqlSession } from '../mysql-bridge/server/connection/sql-session.ts';
import type { MySqlServer } from '../mysql-bridge/server/mysql-server.ts';
import type { MysqldOptions } from '../mysql-bridge/server/options/mysqld-options.ts';
import type {
  SchemaWatch,
  SchemaWatchOptions,
} from '../mysql-bridge/server/schema/schema-watch.ts';
import type { EventManagerParts } from '../mysql-bridge/server-state/events/event-manager.ts';
import type { SettingsManagerOptions } from '../mysql-bridge/server-state/settings/settings-manager.ts';
import type { WarmingSessions } from '../mysql-bridge/server-state/warming/warming-sessions.ts';
import type { SnapshotDirectoryOptions } from '../mysql-bridge/storage/snapshot/snapshot-directory.ts';
import type { SnapshotLimits } from '../mysql-bridge/storage/snapshot/snapshot-parts.ts';
import type { SnapshotStorage } from '../mysql-bridge/storage/snapshot/snapshot-storage.ts';
import type { SpaceGuardOptions } from '../mysql-bridge/storage/space/space-guard.ts';
import type { ProxyPlatform } from '../proxy/node-proxy.ts';
import type { TlsIdentity } from '../proxy/options.ts';
import type { Disk } from '../raft/core/disk.ts';
import type {
  createRaftNode,
  LogStore,
  PeerLinkStatus,
  RaftNode,
  TcpTransport,
  TcpTransportOptions,
  Transport,
} from '../raft/index.ts';
import type { AdminServer, AdminServerOptions } from './admin/admin-server.ts';
import type { PeerAccess } from './admin/client/peer-request.ts';
import type { ClusterLink } from './cluster/cluster-link.ts';
import type { DrainMark } from './cluster/drain.ts';
import type { AccountConfig, NodeConfig } from './config/config-schema.ts';
import type { ClusterSecrets } from './config/secret-files.ts';
import type { FlagFile } from './directory/flag-file.ts';
import type { NodeCredentials } from './identity/node-credentials.ts';
import type { ServerIdentity } from './identity/server-identity.ts';
import type { ReadService } from './kubernetes/primary-service.ts';
import type { DiskUse } from './status/disk-space-watch.ts';
import type { SyncProbe } from './status/disk-sync-watch.ts';
import type { FindHalfOpenCallers } from './status/half-open-watch.ts';
import type { MoveWatch, MoveWatchOptions } from './status/move-watch.ts';

export type NodeLogStore = LogStore & {
  readonly disk: Disk;
  readonly repairer: LogRepairer | undefined;
  bytesAfter(index: number): Promise<number>;
  close(): Promise<void>;
};
export type NodeTransport = Transport &
  Pick<TcpTransport, 'reconnect'> &
  Partial<Pick<TcpTransport, 'addressOf'>> & {
    readonly peers: readonly PeerLinkStatus[];
  };
export type NodeRaft = RaftNode & Pick<ReadableLog, 'turn'>;
export type NodeSource = { open(): Promise<unknown> } & Pick<SourceServer, 'close'> &
  Partial<Pick<SourceServer, 'takeReaders' | 'setAccounts' | 'setCertificate'>>;
export type NodeAdmin = Pick<AdminServer, 'open' | 'close'>;

/**
 * A node's environment: clock, disk, network and mysqld. All its I/O goes through this interface,
 * so the simulation can run the same parts with the same wiring. `systemWorld` is the real one.
 */
export interface World {
  readonly clock: Clock;
  /** Each purpose has its own random source, so that reconnections do not shift elections. */
  random(purpose: 'dials' | 'elections'): Random;
  /** Its result keeps the methods that take a `ReadFile` from blocking. */
  readAhead?(paths: readonly string[]): Promise<ReadFile>;
  /** Reads the file of the cluster secret, which may change while the node runs. */
  readSecrets(path: string, read?: ReadFile): ClusterSecrets;
  /** Stores the current password of the internal MySQL account, before the secret changes. */
  keepServerPassword?(config: NodeConfig, password: string): Promise<void>;
  readAccount(account: AccountConfig, read?: ReadFile): AppAccount;
  /** See `deriveSecretCheck`: slow on purpose. */
  secretCheck(secret: string, clusterId: string): Promise<string>;
  exists(path: string): boolean;
  freeBytes(directory: string): Promise<number>;
  /** Measures the node's disk usage and the free space. */
  diskUse?(dataDirectory: string): Promise<DiskUse>;
  /** Without it the backups that run as commands are forgotten at a restart. */
  openBackupsFile?(dataDirectory: string): StateFile;
  /** Without it a drain is forgotten at a restart. */
  openDrainMark?(dataDirectory: string): DrainMark;
  /** Without it the node does not ask the primary whether accounts are locked. */
  openLockMark?(dataDirectory: string): FlagFile;
  /** Without it the password files decide after a restart, until a primary answers. */
  openPasswordsFile?(dataDirectory: string): StateFile;
  /** Without it the speed of the disks under these directories is unknown. */
  openSyncProbe?(directories: readonly string[]): SyncProbe;
  readonly findHalfOpenCallers?: FindHalfOpenCallers;
  /** Without it the forwarding ports of other nodes are not tested. */
  readonly dialPort?: typeof dialPort;
  /** Whether the process refuses clients, because it has too many open files. */
  isOutOfDescriptors?(): boolean;
  readonly hostResolver?: HostResolver;
  /** Without it the addresses of host names are forgotten at a restart. */
  openAddressesFile?(dataDirectory: string): StateFile;
  /** Rejects with CONFIG_INVALID when the log has other members than the settings. */
  openLogStore(options: LevelLogStoreOptions, config: NodeConfig): Promise<NodeLogStore>;
  /** Reads `node.yaml` again, for `membership: declared`. Throws if the file is not valid. */
  readDeclaration(path: string, read?: ReadFile): Pick<NodeConfig, 'clusterId' | 'members'>;
  /** Stores the current members for the next start, and for commands on this host. */
  keepMembers?(
    config: NodeConfig,
    current: Pick<NodeConfig, 'members' | 'witnesses'>,
  ): Promise<void> | void;
  createTransport(options: TcpTransportOptions): NodeTransport;
  createRaft(options: Parameters<typeof createRaftNode>[0]): NodeRaft;
  createServer(options: MysqldOptions): MySqlServer;
  /** Without it the connections from the proxy to its own server use no TLS. */
  makeServerIdentity?(): ServerIdentity;
  /** The socket through which clients log in to accounts at `localhost`. */
  localhostSocket?(server: MySqlServer): string;
  /** Lists the tablespaces of a server that has just started. Without it their ages are unknown. */
  takeInventory?(ages: TablespaceAges): Promise<void>;
  /** Without it the status says nothing about the move of a database into the cluster. */
  readonly createMoveWatch?: (options: MoveWatchOptions) => MoveWatch;
  /** Without it no form of a schema is refused, or named in the status. */
  readonly createSchemaWatch?: (options: SchemaWatchOptions) => SchemaWatch;
  /** Null unless the node with this `node.yaml` keeps a Service of Kubernetes at the leader. */
  findPrimaryService?(configFile: string | null): ReadService | null;
  /** Without it the zones of unreachable members are forgotten at a restart. */
  openZonesFile?(dataDirectory: string): StateFile;
  openSnapshotStorage(options: SnapshotDirectoryOptions): Promise<SnapshotStorage>;
  /** Opens a state file of verification or repair. */
  readonly stateFile: (path: string) => StateFile;
  /** Replaces the comparison of real servers over HTTP. */
  readonly comparedNode?: (id: string, session: string) => ComparedNode;
  /** Replaces the SQL with which a repair changes rows. */
  readonly openRowTransaction?: () => RowTransaction;
  /** Opens an SQL session on the node's own MySQL. */
  readonly openSession: OpenSqlSession;
  /** Without it a new primary does not resume scheduled events, and gets no histograms. */
  readonly createEventManager?: (parts: EventManagerParts) => ScheduledEvents;
  /** Without it a server does not get the cluster-wide settings. */
  readonly createSettingsManager?: (options: SettingsManagerOptions) => { close(): void };
  /** Without it replicas are not warmed. */
  readonly createWarmingSessions?: () => WarmingSessions;
  /** Without it nothing keeps a statement from filling the disk. */
  readonly createSpaceGuard?: (options: SpaceGuardOptions) => { close(): void };
  /** Without it only a wrong checksum counts as damage. */
  readonly createExaminer?: (options: ExaminerOptions) => ServerExaminer;
  /** Without it a server gets the events of the log as they are. */
  readonly createReplay?: (options: ReplayOptions) => Replay;
  /** Without it the log gets each transaction as MySQL has written it. */
  readonly createReview?: (options: ReviewOptions) => IntakeReview;
  /** Opens a binlog dump from the node's own MySQL. */
  readonly openDump: NonNullable<BinlogIntakeOptions['openDump']>;
  /** The binlog port. */
  createSource(options: SourceServerOptions): NodeSource;
  readonly proxyPlatform: ProxyPlatform;
  /** The certificate of the client ports. Without it they offer no TLS. */
  tlsIdentity?(config: NodeConfig, secrets: ClusterSecrets): Promise<TlsIdentity>;
  /** Whether the configured files now hold another certificate or key. */
  isIdentityReplaced?(config: NodeConfig, identity: TlsIdentity | null, read?: ReadFile): boolean;
  /** The certificate for links between nodes. */
  nodeCredentials(config: NodeConfig, secrets: ClusterSecrets): Promise<NodeCredentials>;
  /** The admin port. */
  createAdmin(options: AdminServerOptions): NodeAdmin;
  /** Requests to the admin ports of other nodes. */
  createClusterLink(access: PeerAccess): ClusterLink;
  /** Replaces the file system. Transactions that are cut from the binlog are then not saved. */
  readonly files?: { readonly checkpoint: CheckpointFiles; readonly binlog: BinlogFiles };
  /** Overrides sizes, so that rare events happen often in the simulation. */
  readonly sizes?: {
    readonly ledger: Partial<LedgerLimits>;
    readonly snapshots?: Partial<SnapshotLimits>;
    /** Event bytes per entry. */
    readonly fragmentBytesMax: number;
  };
}

/** The part of the world that a node needs without Raft and MySQL. */
export type ShellWorld = Pick<
  World,
  | 'clock'
  | 'createAdmin'
  | 'createClusterLink'
  | 'dialPort'
  | 'findHalfOpenCallers'
  | 'hostResolver'
  | 'isIdentityReplaced'
  | 'isOutOfDescriptors'
  | 'keepMembers'
  | 'keepServerPassword'
  | 'nodeCredentials'
  | 'openAddressesFile'
  | 'openBackupsFile'
  | 'openDrainMark'
  | 'openLockMark'
  | 'openPasswordsFile'
  | 'openSyncProbe'
  | 'proxyPlatform'
  | 'readAccount'
  | 'readAhead'
  | 'readDeclaration'
  | 'readSecrets'
  | 'secretCheck'
  | 'tlsIdentity'
>;
