import type { NodeId } from '../../raft/core/types.ts';
import type { ClientTls } from '../core/login/client-tls.ts';
import type { PortName } from '../options.ts';
import type { ProxyTarget, ProxyView } from '../proxy-api.ts';
import type { EpochKind, SharedGate } from '../shared-gate.ts';

/** What a session is attached to, and the permission that it hangs on. */
export interface Binding {
  readonly host: string;
  readonly port: number;
  /** The other node's id; null for the local server. */
  readonly nodeId: NodeId | null;
  /** Null: another node's, where that node's own gate decides. */
  readonly permission: { readonly kind: EpochKind; readonly epoch: number } | null;
  /** It is a node of a release before TLS between nodes. */
  readonly isPlain?: boolean;
}

export function accessOf(port: PortName): 'read-write' | 'read-only' {
  return port === 'readWrite' || port === 'forwardReadWrite' ? 'read-write' : 'read-only';
}

/**
 * Where a new session of this port goes now; null when it must wait, or is refused (`isRemoved`).
 */
export function bind(port: PortName, view: ProxyView, gate: SharedGate): Binding | null {
  const access = accessOf(port);
  const target = targetOf(port, view);
  if (target === null || target.kind === 'removed') return null;
  if (target.kind === 'remote') {
    const { host, port: targetPort, nodeId } = target;
    const isPlain = (view.plainNodes ?? []).includes(nodeId);
    return { host, port: targetPort, nodeId, permission: null, isPlain };
  }
  const kind = access === 'read-write' ? 'gate' : 'read-only';
  const epoch = gate.epoch(kind);
  if (epoch === 0 || (kind === 'gate' && gate.hold !== 'nothing')) return null;
  // Not by the unix socket: there the server asks for passwords in clear, which clients without TLS
  // do not send, and everybody would be `localhost`.
  return { host: '127.0.0.1', port: target.port, nodeId: null, permission: { kind, epoch } };
}

/** What the server of a session is told of its client's TLS: see `SessionMachineOptions`. */
export function toldTls(binding: Binding | null, tls: ClientTls | null): ClientTls | null {
  if (binding?.permission !== null || tls === null) return null;
  return binding.isPlain === true ? { certificate: null } : tls;
}

/** Whether this port serves nobody, since this node is no member any more. */
export function isRemoved(port: PortName, view: ProxyView): boolean {
  return targetOf(port, view)?.kind === 'removed';
}

/** Whether other nodes forward their sessions to this port. */
export function isForwarding(port: PortName): boolean {
  return port === 'forwardReadWrite' || port === 'forwardReadOnly';
}

/** A session that another node has forwarded goes no further than this one. */
function targetOf(port: PortName, view: ProxyView): ProxyTarget | null {
  const target = accessOf(port) === 'read-write' ? view.readWrite : view.readOnly;
  return isForwarding(port) && target?.kind !== 'local' ? null : target;
}

/**
 * Whether the view still sends this port's sessions where the binding leads. One without a server
 * sends read-write sessions nowhere else.
 */
export function isStillWanted(binding: Binding, port: PortName, view: ProxyView): boolean {
  const target = targetOf(port, view);
  if (target === null || target.kind === 'removed') return accessOf(port) === 'read-write';
  if (target.kind === 'local') return binding.permission !== null && binding.port === target.port;
  const isSameNode = binding.host === target.host && binding.port === target.port;
  return binding.permission === null && isSameNode;
}
