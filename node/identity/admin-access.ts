import type { TlsIdentity } from '../../proxy/options.ts';
import type { AdminTls } from '../admin/admin-tls.ts';
import type { PeerAccess } from '../admin/client/peer-request.ts';
import type { AdminAccess } from '../admin/request-guard.ts';
import type { NodeConfig } from '../config/config-schema.ts';
import {
  acceptOptions,
  currentCredentials,
  dialOptions,
  type NodeCredentials,
  nodeOf,
} from './node-credentials.ts';
import { arePlainLinksAllowed } from './plain-links.ts';
import { derivePassword } from './secrets.ts';

/**
 * This node's credentials at its own admin port and at those of others. They may change at any
 * time.
 */
export interface AdminCredentials {
  readonly secret: string;
  /** The previous secret, while both are accepted. */
  readonly oldSecret?: string | null;
  /** The certificate shown to clients; null if the port has no TLS. */
  readonly identity: TlsIdentity | null;
  /** The certificate shown to nodes; null if links have no TLS. */
  readonly credentials: NodeCredentials | null;
}

export interface AdminContext {
  readonly administrator: AdminAccess['account'];
  readonly replicated?: AdminAccess['replicated'];
  /** Whether a node was removed from the cluster. Omitted where that is not known. */
  readonly hasLeft?: (id: string) => boolean;
}

/** The access rules of this node's admin port. */
export function adminAccess(
  config: Pick<NodeConfig, 'accounts' | 'admin' | 'dataDirectory' | 'members'>,
  own: AdminCredentials,
  context: AdminContext,
): AdminAccess {
  return {
    ...peerAccess(config, own, context.hasLeft),
    passwords: () =>
      [own.secret, own.oldSecret ?? null]
        .filter((secret) => secret !== null)
        .map((secret) => derivePassword(secret, 'admin')),
    account: context.administrator,
    replicated: context.replicated,
    openReads: config.admin.openReads,
    areTransfersGuarded: () => areTransfersGuarded(config),
  };
}

/** How this node authenticates at the admin ports of other nodes. */
export function peerAccess(
  { members, dataDirectory }: Pick<NodeConfig, 'dataDirectory' | 'members'>,
  own: AdminCredentials,
  hasLeft: AdminContext['hasLeft'] = () => false,
): PeerAccess {
  const current = currentCredentials(own);
  const isMember = (id: string): boolean =>
    members.some((member) => member.id === id) && !hasLeft(id);
  const tls: AdminTls | null = current && {
    get identity() {
      return own.identity;
    },
    get authorities() {
      return current().authorities;
    },
    acceptOptions: acceptOptions(current),
    dialOptions: (to) => dialOptions(current(), to),
    isNode: (socket) => nodeOf(socket, isMember).kind === 'node',
    // Asked when another node turns out to speak no TLS.
    arePlainLinksAllowed: () => arePlainLinksAllowed(dataDirectory),
  };
  return { password: derivePassword(own.secret, 'admin'), tls };
}

/**
 * Version 0.1.0a accepted a transfer from anyone. A cluster that it created still does, until it
 * has an administrator account or requires TLS.
 */
function areTransfersGuarded({
  accounts,
  dataDirectory,
}: Pick<NodeConfig, 'accounts' | 'dataDirectory'>): boolean {
  return accounts.administrator !== null || !arePlainLinksAllowed(dataDirectory);
}
