import { silentLogger } from '../../../base/logger.ts';
import type { AdminServer, AdminServerOptions } from '../../../node/admin/admin-server.ts';
import type { LocalMember } from '../../../node/cluster/local-member.ts';
import type { NodeStatus } from '../../../node/cluster/status/node-status.ts';
import type { Entry } from '../../../raft/core/entry.ts';
import { adminServer } from '../../support/admin-server.ts';
import { ArrayRaft } from '../../support/array-raft.ts';
import { lowPort } from '../../support/low-port.ts';
import { testAccess } from '../../support/node-credentials.ts';
import { nodeStatus } from '../../support/node-status.ts';

const host = '127.0.0.1';

export interface PlayedNode extends Pick<AdminServerOptions, 'backups'> {
  /** The administrator's password; by default the one that `admin` has. */
  readonly password?: string;
  readonly isDown?: boolean;
  readonly status?: () => Partial<NodeStatus>;
}

/** Real admin ports that serve one log, without Raft or MySQL. `admin` names the first. */
export async function playNodes(entries: readonly Entry[], nodes: readonly PlayedNode[]) {
  const members = await Promise.all(
    nodes.map(async (_, at) => ({ id: `n${at + 1}`, host, adminPort: await lowPort() })),
  );
  const log = new ArrayRaft(entries);
  log.commit();
  const opened: AdminServer[] = [];
  for (const [at, { id: self, adminPort: port }] of members.entries()) {
    const { password = 'right', isDown, status: more, backups } = nodes[at] ?? {};
    if (isDown) continue;
    const status = () => ({ ...nodeStatus(), node: self, admin: `${host}:${port}`, ...more?.() });
    const server = adminServer({
      listen: { host, port },
      self,
      members,
      access: await testAccess(self, { password }),
      local: { status } as Partial<LocalMember> as LocalMember,
      log,
      backups,
      logger: silentLogger,
    });
    opened.push(server);
    await server.open();
  }
  return {
    log,
    admin: { host, port: members[0]?.adminPort ?? 0, authorization: 'Bearer right' },
    [Symbol.asyncDispose]: async () => void (await Promise.all(opened.map((one) => one.close()))),
  };
}
