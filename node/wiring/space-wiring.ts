import type { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { temporaryDirectories } from '../../mysql-bridge/server/disk/temporary-files.ts';
import type { MySqlServer } from '../../mysql-bridge/server/mysql-server.ts';
import type { NodeProxy } from '../../proxy/index.ts';
import { dataPath } from '../directory/layout.ts';
import type { ControlPlane, NodeShell } from '../shell.ts';
import { DiskSpaceWatch } from '../status/disk-space-watch.ts';
import type { World } from '../world.ts';
import { WriteSpace } from '../write-space.ts';
import { internalUser } from './proxy-options.ts';
import { extraOptions } from './server-options.ts';
import type { NodeStorage } from './storage-wiring.ts';

export function buildDiskSpaceWatch(shell: NodeShell, world: World): DiskSpaceWatch {
  const { checks, clock, config, lifetime, logger } = shell;
  const read = world.diskUse?.bind(world, config.dataDirectory);
  return lifetime.own(new DiskSpaceWatch({ read, checks, clock, logger }));
}

/** Builds the parts that keep statements and writes from filling the disk. */
export function buildSpace(
  foundation: { readonly shell: NodeShell; readonly storage: NodeStorage; readonly world: World },
  parts: {
    readonly server: MySqlServer;
    readonly proxy: NodeProxy;
    readonly control: ControlPlane;
  },
  connect: () => SqlConnection,
): WriteSpace {
  const { shell, storage, world } = foundation;
  const { clock, config, lifetime, logger } = shell;
  const { control, proxy, server } = parts;
  const writes = new WriteSpace({
    raft: () => storage.raft.status,
    logBytesAfter: (index) => storage.store.bytesAfter(index),
    readCluster: () => control.peers.status(),
    refuseWrites: (isOn) => {
      proxy.setDiskFull(isOn);
      // A primary then hands over, if another node has space.
      control.watch.pollNow();
    },
    clock,
    logger,
  });
  control.watch.subscribe((cluster) => void writes.observe(cluster));
  const guard = world.createSpaceGuard?.({
    server,
    logDirectory: dataPath(config.dataDirectory, 'log'),
    temporaryDirectories: [
      dataPath(config.dataDirectory, 'mysqlTemporary'),
      ...temporaryDirectories(server.dataDirectory, extraOptions(config)),
    ],
    connection: connect(),
    ownUser: internalUser,
    announce: (connectionId, ends) => proxy.announceFillsDisk(connectionId, ends),
    onLevel: (level) => writes.setLevel(level),
    checks: shell.checks,
    clock,
    logger,
  });
  if (guard !== undefined) lifetime.own(guard);
  return lifetime.own(writes);
}
