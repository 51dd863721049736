import type { ClusterStatus } from '../../cluster/status/node-status.ts';
import type { Topology } from '../../cluster/topology.ts';
import type { InternalAccount } from '../../mysql-bridge/server/mysql-server.ts';
import type { NodeEndpoint } from '../node-turns.ts';

// What a node and the process that serves its gRPC port tell each other.

/** All that the service knows about its node. It is sent again whenever it changes. */
export interface ServiceSettings {
  /** PEM. */
  readonly certificate: string;
  readonly key: string;
  readonly binlogAccount: InternalAccount | null;
  readonly administrator: InternalAccount | null;
  /** This node's comes first. */
  readonly binlogPorts: readonly NodeEndpoint[];
  readonly readWritePort: NodeEndpoint;
  readonly hasLeader: boolean;
}

export type ToService =
  | { readonly kind: 'settings'; readonly settings: ServiceSettings }
  /** A client's socket comes with it. */
  | { readonly kind: 'connection' }
  | { readonly kind: 'topology'; readonly topology: Topology }
  /** Null if the node failed to collect it. */
  | { readonly kind: 'status'; readonly status: ClusterStatus | null };

export type FromService =
  | { readonly kind: 'watch' | 'unwatch' | 'ask-status' }
  | { readonly kind: 'wrong-password'; readonly address: string }
  | { readonly kind: 'failure'; readonly message: string };
