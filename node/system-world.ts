import { randomInt } from 'node:crypto';
import { existsSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import type { Clock } from '../base/clock.ts';
import { isOutOfDescriptors } from '../base/descriptors.ts';
import { dialPort } from '../base/dial-port.ts';
import { readAhead } from '../base/file-reader.ts';
import { findHalfOpenCallers } from '../base/half-open-callers.ts';
import { hostResolver } from '../base/host-resolver.ts';
import { SeededRandom } from '../base/random.ts';
import { stateFile } from '../base/state-file.ts';
import { openLevelLogStore } from '../log-store/index.ts';
import { MySqlExaminer } from '../mysql-bridge/consistency/examine/mysql-examiner.ts';
import { Replay } from '../mysql-bridge/replication/replay/replay.ts';
import { Review } from '../mysql-bridge/replication/review/review.ts';
import type { ScheduledEvents } from '../mysql-bridge/replication/role/bridge-parts.ts';
import { SourceServer } from '../mysql-bridge/replication/source/source-server.ts';
import { keepPassword } from '../mysql-bridge/server/accounts/account-mark.ts';
import { DumpClient } from '../mysql-bridge/server/client/dump-client.ts';
import { openMysql2Session } from '../mysql-bridge/server/connection/mysql2-session.ts';
import { bytesBelow, freeBytesOf } from '../mysql-bridge/server/disk/data-directory.ts';
import { MysqldProcess } from '../mysql-bridge/server/process/mysqld-process.ts';
import { SchemaWatch } from '../mysql-bridge/server/schema/schema-watch.ts';
import { EventManager } from '../mysql-bridge/server-state/events/event-manager.ts';
import { HistogramManager } from '../mysql-bridge/server-state/histograms/histogram-manager.ts';
import { LimitsManager } from '../mysql-bridge/server-state/settings/limits-manager.ts';
import { SettingsManager } from '../mysql-bridge/server-state/settings/settings-manager.ts';
import { WarmingSessions } from '../mysql-bridge/server-state/warming/warming-sessions.ts';
import { SnapshotDirectory } from '../mysql-bridge/storage/snapshot/snapshot-directory.ts';
import { SpaceGuard } from '../mysql-bridge/storage/space/space-guard.ts';
import { systemPlatform } from '../proxy/node-proxy.ts';
import { createRaftNode, TcpTransport } from '../raft/index.ts';
import { AdminServer } from './admin/admin-server.ts';
import { HttpClusterLink } from './admin/client/http-cluster-link.ts';
import { readAppAccount, readDeclaration } from './config/config.ts';
import { environment } from './config/environment.ts';
import { checkMembers } from './config/known-members.ts';
import { readMembersFile, writeMembersFile } from './config/members-file.ts';
import { readSecrets } from './config/secret-files.ts';
import { raiseFormat } from './directory/data-directory.ts';
import { openFlagFile } from './directory/flag-file.ts';
import { dataPath } from './directory/layout.ts';
import { recordLogWrite } from './heap-growth.ts';
import { authoritiesOf } from './identity/authorities.ts';
import { makeNodeCredentials } from './identity/node-credentials.ts';
import { deriveSecretCheck } from './identity/secrets.ts';
import { makeServerIdentity } from './identity/server-identity.ts';
import {
  clusterAuthority,
  crossSignedIdentity,
  identityFiles,
  isReplaced,
  writeAuthority,
} from './identity/tls-identity.ts';
import type { ReadService } from './kubernetes/primary-service.ts';
import { readService } from './kubernetes/service-api.ts';
import { FileSyncProbe } from './status/file-sync-probe.ts';
import { MoveWatch } from './status/move-watch.ts';
import type { ShellWorld, World } from './world.ts';

/** The real `World`: the disks, sockets, threads and mysqld of this machine. */
export function systemWorld(clock: Clock): World {
  return {
    ...shellWorld(clock, writeAuthority),
    random: () => new SeededRandom(randomInt(2 ** 31)),
    exists: existsSync,
    openSyncProbe: (directories) => new FileSyncProbe(directories, clock),
    findHalfOpenCallers,
    dialPort,
    freeBytes: freeBytesOf,
    diskUse: async (directory) => ({
      freeBytes: await leastFreeBytes(directory),
      logBytes: await bytesBelow(dataPath(directory, 'log')),
      mysqlBytes: await bytesBelow(dataPath(directory, 'mysql')),
      replacedRowsBytes:
        (await stat(dataPath(directory, 'replacedRows')).catch(() => null))?.size ?? 0,
      snapshotBytes: await bytesBelow(dataPath(directory, 'snapshots')),
    }),
    openLogStore: async (options, config) => {
      const store = await openLevelLogStore({
        ...options,
        keepsReserve: true,
        onWrite: recordLogWrite,
      });
      try {
        await raiseFormat(config.dataDirectory);
        checkMembers(store.opened, config, readMembersFile(config).listed);
        return store;
      } catch (thrown) {
        await store.close();
        throw thrown;
      }
    },
    keepMembers: writeMembersFile,
    createTransport: (options) => new TcpTransport(options),
    createRaft: createRaftNode,
    createEventManager: (parts) =>
      together(new EventManager(parts), new HistogramManager(parts), new LimitsManager(parts)),
    createSettingsManager: (options) => new SettingsManager(options),
    createWarmingSessions: () => new WarmingSessions(),
    createSpaceGuard: (options) => new SpaceGuard(options),
    createServer: (options) => new MysqldProcess(options),
    makeServerIdentity,
    localhostSocket: (server) => server.socketPath,
    takeInventory: (ages) => ages.takeInventory(),
    createMoveWatch: (options) => new MoveWatch(options),
    createSchemaWatch: (options) => new SchemaWatch(options),
    createExaminer: (options) => new MySqlExaminer(options),
    stateFile,
    findPrimaryService,
    openZonesFile: (dataDirectory) => stateFile(dataPath(dataDirectory, 'zones')),
    openSnapshotStorage: async (options) => {
      const store = await SnapshotDirectory.open(options);
      await store.sweep();
      return store;
    },
    openSession: openMysql2Session,
    openDump: (options) => DumpClient.open(options),
    createReplay: (options) => new Replay(options),
    createReview: (options) => new Review(options),
    createSource: (options) => new SourceServer(options),
    keepServerPassword: ({ dataDirectory }, password) =>
      keepPassword(dataPath(dataDirectory, 'mysql'), password),
  };
}

function findPrimaryService(configFile: string | null): ReadService | null {
  const { primaryService: name, kubernetes } = environment;
  // A scratch cluster in the same pod inherits the variables, and has a leader of its own.
  if (name === undefined || configFile !== environment.configFile) return null;
  const address = { ...kubernetes, name, directory: '/etc/binraft/kubernetes' };
  return (signal) => readService(address, signal);
}

/** For degraded mode: the ports and secrets of this machine. Nothing in it writes to disk. */
export function readOnlyWorld(clock: Clock): ShellWorld {
  return shellWorld(clock, null);
}

/** `keepAuthority` stores the certificate authority with which clients verify the nodes. */
function shellWorld(clock: Clock, keepAuthority: typeof writeAuthority | null): ShellWorld {
  return {
    clock,
    hostResolver,
    isOutOfDescriptors,
    proxyPlatform: systemPlatform,
    createAdmin: (options) => new AdminServer(options),
    createClusterLink: (access) => new HttpClusterLink(access, clock),
    openAddressesFile: (dataDirectory) => stateFile(dataPath(dataDirectory, 'addresses')),
    openBackupsFile: (dataDirectory) => stateFile(dataPath(dataDirectory, 'backups')),
    openDrainMark: (dataDirectory) => openFlagFile(dataDirectory, 'drained'),
    openLockMark: (dataDirectory) => openFlagFile(dataDirectory, 'administratorLocked'),
    openPasswordsFile: (dataDirectory) => stateFile(dataPath(dataDirectory, 'knownPasswords')),
    readAccount: readAppAccount,
    readAhead,
    readDeclaration,
    readSecrets,
    secretCheck: deriveSecretCheck,
    tlsIdentity: async (config, secrets) => {
      const authorities = await authoritiesOf(secrets, (secret) =>
        clusterAuthority(secret, config.clusterId),
      );
      if (config.tls === null)
        await keepAuthority?.(config.dataDirectory, authorities.current, authorities.old);
      const read = await readAhead(identityFiles(config));
      return crossSignedIdentity(config, authorities, clock.wallMs(), read);
    },
    isIdentityReplaced: isReplaced,
    nodeCredentials: ({ node, clusterId }, secrets) =>
      makeNodeCredentials({ node, clusterId, ...secrets, nowMs: clock.wallMs() }),
  };
}

/** The log and MySQL may have disks of their own. */
async function leastFreeBytes(directory: string): Promise<number> {
  const parts = [dataPath(directory, 'log'), dataPath(directory, 'mysql')];
  return Math.min(...(await Promise.all([directory, ...parts].map(freeBytesOf))));
}

/** Histograms pass from one primary to the next at the same moments as the status of events. */
function together(...managers: readonly ScheduledEvents[]): ScheduledEvents {
  return {
    prepare: async () => void (await Promise.all(managers.map((each) => each.prepare()))),
    start: async () => void (await Promise.all(managers.map((each) => each.start()))),
    stop: () => {
      for (const manager of managers) manager.stop();
    },
  };
}
