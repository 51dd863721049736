import type { TlsIdentity } from '../../proxy/options.ts';
import type { AdminTls } from '../admin/admin-tls.ts';
import type { PeerAccess } from '../admin/client/peer-request.ts';
import type { AdminAccess } from '../admin/request-guard.ts';
import type { NodeConfig } from '../config/config-schema.ts';
import { acceptOptions, dialOptions, type NodeCredentials, nodeOf } from './node-credentials.ts';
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
  /** The certificate shown to nodes. */
  readonly credentials: NodeCredentials;
}

export interface AdminContext {
  readonly administrator: AdminAccess['account'];
  readonly replicated?: AdminAccess['replicated'];
  /** Whether a node was removed from the cluster. Omitted where that is not known. */
  readonly hasLeft?: (id: string) => boolean;
}

/** The access rules of this node's admin port. */
export function adminAccess(
  config: Pick<NodeConfig, 'admin' | 'members'>,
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
  };
}

/** How this node authenticates at the admin ports of other nodes. */
export function peerAccess(
  { members }: { readonly members: readonly { readonly id: string }[] },
  own: Pick<AdminCredentials, 'identity' | 'credentials'>,
  hasLeft: AdminContext['hasLeft'] = () => false,
): PeerAccess {
  const current = (): NodeCredentials => own.credentials;
  const isMember = (id: string): boolean =>
    members.some((member) => member.id === id) && !hasLeft(id);
  const tls: AdminTls = {
    get identity() {
      return own.identity;
    },
    get authorities() {
      return current().authorities;
    },
    acceptOptions: acceptOptions(current),
    dialOptions: (to) => dialOptions(current(), to),
    isNode: (socket) => nodeOf(socket, isMember).kind === 'node',
  };
  return { tls };
}
