import { randomInt } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { AdminServer } from '../admin/admin-server.ts';
import type { Clock } from '../base/clock.ts';
import { SeededRandom } from '../base/random.ts';
import { openLevelLogStore } from '../log-store/index.ts';
import { DumpClient } from '../mysql-bridge/client/dump-client.ts';
import { keepPassword } from '../mysql-bridge/server/account-mark.ts';
import { bytesBelow, freeBytesOf } from '../mysql-bridge/server/data-folder.ts';
import { openMysql2Session } from '../mysql-bridge/server/mysql2-session.ts';
import { MysqldProcess } from '../mysql-bridge/server/mysqld-process.ts';
import { SnapshotFolder } from '../mysql-bridge/snapshot/snapshot-folder.ts';
import { SourceServer } from '../mysql-bridge/source/source-server.ts';
import { systemPlatform } from '../proxy/node-proxy.ts';
import { createRaftNode, TcpTransport } from '../raft/index.ts';
import { readAppAccount } from './config/config.ts';
import { checkMembers } from './config/known-members.ts';
import { readMembersFile, writeMembersFile } from './config/members-file.ts';
import { readSecrets } from './config/secret-files.ts';
import { authoritiesOf } from './identity/authorities.ts';
import { makeNodeCredentials } from './identity/node-credentials.ts';
import type { OwnCertificatesOptions } from './identity/own-certificates.ts';
import { deriveSecretCheck } from './identity/secrets.ts';
import {
  clusterAuthority,
  isReplaced,
  vouchedIdentity,
  writeAuthority,
} from './identity/tls-identity.ts';
import type { World } from './world.ts';

/** Disks, sockets, threads and a mysqld of this machine. */
export function systemWorld(clock: Clock): World {
  return {
    random: () => new SeededRandom(randomInt(2 ** 31)),
    readAccount: readAppAccount,
    exists: existsSync,
    diskUse: async (directory) => ({
      freeBytes: await freeBytesOf(directory),
      logBytes: await bytesBelow(join(directory, 'log')),
      mysqlBytes: await bytesBelow(join(directory, 'mysql')),
      snapshotBytes: await bytesBelow(join(directory, 'snapshots')),
    }),
    openLogStore: async (options, config) => {
      const store = await openLevelLogStore(options);
      try {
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
    createServer: (options) => new MysqldProcess(options),
    openShelf: async (options) => {
      const folder = await SnapshotFolder.open(options);
      await folder.sweep();
      return folder;
    },
    openSession: openMysql2Session,
    openDump: (options) => DumpClient.open(options),
    createSource: (options) => new SourceServer(options),
    proxyPlatform: systemPlatform,
    ...systemSecrets(clock, writeAuthority),
    keepServerPassword: ({ dataDirectory }, password) =>
      keepPassword(join(dataDirectory, 'mysql'), password),
    createAdmin: (options) => new AdminServer(options),
  };
}

/**
 * Files of secrets, and what comes from them. `keepAuthority` gets what clients verify nodes with.
 */
export function systemSecrets(
  clock: Clock,
  keepAuthority: typeof writeAuthority | null,
): OwnCertificatesOptions['world'] {
  return {
    clock,
    readSecrets,
    secretCheck: deriveSecretCheck,
    tlsIdentity: async (config, secrets) => {
      const authorities = await authoritiesOf(secrets, (secret) =>
        clusterAuthority(secret, config.clusterId),
      );
      if (config.tls === null)
        keepAuthority?.(config.dataDirectory, authorities.current, authorities.old);
      return vouchedIdentity(config, authorities, clock.wallMs());
    },
    isIdentityReplaced: isReplaced,
    nodeCredentials: ({ node, clusterId }, secrets) =>
      makeNodeCredentials({ node, clusterId, ...secrets, nowMs: clock.wallMs() }),
  };
}
