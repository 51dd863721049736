import type { AuditResult } from '../../../base/audit-recorder.ts';
import type { KnownAddresses } from '../../../base/host-resolver.ts';
import type { PortCertificate } from '../../../base/tls-acceptor.ts';
import type {
  ConsumerCaller,
  ConsumerRefusal,
  OpenAccess,
} from '../../../mysql-bridge/consumers/consumer-access.ts';
import type {
  ConsumerLogin,
  ConsumerSession,
} from '../../../mysql-bridge/consumers/consumer-list.ts';
import type { InternalAccount } from '../../../mysql-bridge/server/mysql-server.ts';
import type { ClusterStatus } from '../../cluster/status/node-status.ts';
import type { Topology } from '../../cluster/topology.ts';
import type { ReplicaPort } from '../copy/copy-replica.ts';
import type { NodeEndpoint } from '../node-turns.ts';

// The messages between a node and the process that serves its gRPC port.

/** All that the service knows about its node. It is sent again whenever it changes. */
export interface ServiceSettings {
  readonly identity: PortCertificate;
  readonly binlogAccount: InternalAccount | null;
  /** Null also while its account is locked, or has another password than its file. */
  readonly administrator: InternalAccount | null;
  /** The primary checks the administrator's calls, like those of any MySQL account. */
  readonly isAdministratorChecked?: boolean;
  /** It is valid only at `ownBinlogPort`. */
  readonly ownAccount: InternalAccount;
  readonly ownBinlogPort: NodeEndpoint;
  readonly otherBinlogPorts: readonly NodeEndpoint[];
  readonly readWritePort: NodeEndpoint;
  /** The read-only ports by node id. */
  readonly readOnlyPorts: Readonly<Record<string, ReplicaPort>>;
  /** The service may start while DNS is down. */
  readonly knownAddresses: KnownAddresses;
  /** The node knows a leader, and is neither drained nor stopping. */
  readonly isServing: boolean;
}

/** An open stream, for the node's list of consumers. */
export interface ServedStream extends Pick<ConsumerSession, 'client' | 'login'> {
  readonly activity: string;
}

export type ToService =
  | { readonly kind: 'settings'; readonly settings: ServiceSettings }
  /** A client's socket comes with it. */
  | { readonly kind: 'connection' }
  | ToLink;

export type LoginVerdict = ConsumerLogin | ConsumerRefusal;

/** The node's replies to the service, which chooses the `id` of a login or a stream. */
export type ToLink =
  | { readonly kind: 'verdict'; readonly id: number; readonly verdict: LoginVerdict }
  | { readonly kind: 'confirm-stream'; readonly id: number; readonly access: OpenAccess }
  | { readonly kind: 'end-stream'; readonly id: number; readonly refusal: ConsumerRefusal }
  | { readonly kind: 'topology'; readonly topology: Topology }
  /** Null if the node failed to collect it. */
  | { readonly kind: 'status'; readonly status: ClusterStatus | null };

export type FromService =
  | {
      readonly kind: 'check-login';
      readonly id: number;
      readonly caller: ConsumerCaller;
      readonly isFile: boolean;
    }
  | { readonly kind: 'stream-opened'; readonly id: number; readonly stream: ServedStream }
  | { readonly kind: 'stream-closed'; readonly id: number }
  | { readonly kind: 'watch' | 'unwatch' | 'ask-status' }
  | { readonly kind: 'wrong-password'; readonly address: string }
  /** For the audit log. */
  | {
      readonly kind: 'login' | 'logout';
      readonly account: string;
      readonly accountHost?: string | undefined;
      readonly client: string;
      readonly result: AuditResult;
    }
  | { readonly kind: 'failure'; readonly message: string };
