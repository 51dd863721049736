import { connect } from 'node:tls';
import { lookupHost } from '../../base/host-resolver.ts';
import { dialOptions } from '../../base/node-tls.ts';
import type { ConsumerCaller } from '../../mysql-bridge/consumers/consumer-access.ts';
import { ConsumerLogins } from '../../mysql-bridge/consumers/consumer-logins.ts';
import {
  readAdministrator,
  readReplacedMarks,
} from '../../mysql-bridge/consumers/file-accounts.ts';
import { readAccess } from '../../mysql-bridge/consumers/read-access.ts';
import type { Bridge } from '../../mysql-bridge/replication/role/bridge.ts';
import type { MySqlEndpoint } from '../../mysql-bridge/server/client/mysql-connection.ts';
import type { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { withCertificatePreamble } from '../../proxy/core/login/client-tls.ts';
import { writeProxyHeader } from '../../proxy/core/login/proxy-header.ts';
import type { ConsumerHost } from '../admin/consumer-routes.ts';
import type { NodeShell } from '../shell.ts';
import type { NodeRaft } from '../world.ts';
import type { NodeGate } from './gate.ts';
import { internalUser, replicaUser } from './proxy-options.ts';

/** Checks the logins of MySQL accounts at the binlog port and the gRPC port. */
export function buildConsumerLogins(shell: NodeShell): ConsumerLogins {
  return new ConsumerLogins({
    primaryFor: (caller, purpose) => forwardingPortFor(caller, purpose === 'relay', shell),
    readAccess: (identity) => shell.accessWatch.readAccess(identity),
    isFileValid: (account) => shell.accessWatch.isFileValid(account),
    reservedUsers: ['root', internalUser, replicaUser],
    clock: shell.clock,
    logger: shell.logger,
  });
}

/** The leader treats the caller like a client whose session this node's proxy has forwarded. */
function forwardingPortFor(
  { origin, tls }: ConsumerCaller,
  isRelayed: boolean,
  { accessWatch, certificates: { credentials } }: NodeShell,
): MySqlEndpoint {
  const { id, host, forwardReadWritePort: port } = accessWatch.leader();
  if (origin.address === '') throw new Error('the client has left');
  return {
    kind: 'forwarded',
    connect: () => {
      const socket = connect({ host, port, lookup: lookupHost, ...dialOptions(credentials, id) });
      socket.setNoDelay(true);
      socket.write(writeProxyHeader(origin, { isRelayed }));
      return socket;
    },
    isClientSecure: tls !== null,
    encodeResponse: (response, sequence) => withCertificatePreamble(tls, response, sequence),
  };
}

/** The admin port's operations on binlog and gRPC consumers: checking access, ending sessions. */
export function buildConsumerHost(parts: {
  readonly shell: NodeShell;
  readonly raft: NodeRaft;
  readonly bridge: Bridge;
  readonly gate: NodeGate;
  readonly connection: SqlConnection;
}): ConsumerHost {
  const { shell, raft, bridge, gate, connection } = parts;
  const user = shell.config.accounts.administrator?.user;
  const binlogUser = shell.config.accounts.binlog?.user;
  return {
    report: async (identities) => {
      // A leader that was replaced, or whose MySQL still catches up, may not know of a lock.
      await raft.readIndex();
      if (!gate.isOpen) throw new Error('this node is not the primary');
      // The account is locked while the node creates it.
      const administrator =
        user !== undefined && bridge.status.isAppAccountReady
          ? await readAdministrator(connection, user)
          : null;
      const accounts = await Array.fromAsync(identities, (one) => readAccess(connection, one));
      const replacedBinlog = binlogUser ? await readReplacedMarks(connection, binlogUser) : [];
      return { administrator, replacedBinlog, accounts };
    },
    end: (id) =>
      shell.accessWatch.consumers.end(id, {
        kind: 'try-again',
        reason: 'an administrator has ended this session',
      }),
  };
}
