import type { NodeId } from '../../raft/core/types.ts';
import type { ClientErrorCode } from '../core/client-error.ts';
import type { ClientTls } from '../core/login/client-tls.ts';
import type { PortName } from '../options.ts';
import type { ProxyTarget, ProxyView } from '../proxy-api.ts';
import type { EpochKind, SharedGate } from '../shared-gate.ts';

/** The server that a session is attached to, and the permission that the session needs there. */
export interface Binding {
  readonly host: string;
  readonly port: number;
  /** The other node's id; null for the local server. */
  readonly nodeId: NodeId | null;
  /** Null for another node, whose own gate decides. */
  readonly permission: { readonly kind: EpochKind; readonly epoch: number } | null;
}

export function accessOf(port: PortName): 'read-write' | 'read-only' {
  return port === 'readWrite' || port === 'forwardReadWrite' ? 'read-write' : 'read-only';
}

/**
 * Where a new session of this port goes now; null when it must wait, or is refused (`refusalOf`).
 * `replica` is the one that was chosen for a session of the read-only port.
 */
export function bind(
  port: PortName,
  view: ProxyView,
  gate: SharedGate,
  replica?: ProxyTarget,
): Binding | null {
  const access = accessOf(port);
  const target = replica ?? targetOf(port, view);
  if (target === null || target.kind === 'removed') return null;
  if (target.kind === 'remote') {
    const { host, port: targetPort, nodeId } = target;
    return { host, port: targetPort, nodeId, permission: null };
  }
  const kind = access === 'read-write' ? 'gate' : 'read-only';
  const epoch = gate.epoch(kind);
  if (epoch === 0 || (kind === 'gate' && gate.hold !== 'nothing')) return null;
  return { host: '127.0.0.1', port: target.port, nodeId: null, permission: { kind, epoch } };
}

/** The client's TLS identity to forward to another node: see `SessionMachineOptions`. */
export function forwardedTlsOf(binding: Binding | null, tls: ClientTls | null): ClientTls | null {
  return binding?.permission === null ? tls : null;
}

/** The error for a session that should not wait for a server at this port; null if it may wait. */
export function refusalOf(port: PortName, view: ProxyView): ClientErrorCode | null {
  if (targetOf(port, view)?.kind === 'removed') return 'PROXY_NODE_REMOVED';
  return view.leaderLoss === 'isolated' && !isForwarding(port) ? 'PROXY_NODE_ISOLATED' : null;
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
 * Whether the view still allows this port's sessions where the binding leads. A read-write session
 * stays during an election, and a read-only session stays with a replica that is no longer the
 * best. A forwarded session also outlasts a short disturbance, unless another node leads or the
 * session `isNew`, which means that it has had no greeting yet.
 */
export function isStillWanted(
  binding: Binding,
  port: PortName,
  view: ProxyView,
  isNew: boolean = false,
): boolean {
  const target = targetOf(port, view);
  const mayReturn = view.isPatient === true && !isNew && binding.permission === null;
  if (mayReturn && (target === null || port === 'readOnly')) return true;
  if (target === null || target.kind === 'removed') {
    const isLeaderLost = binding.permission === null && view.leaderLoss !== undefined;
    return accessOf(port) === 'read-write' && !isLeaderLost;
  }
  const others = port === 'readOnly' ? (view.replicas ?? []) : [];
  return leadsTo(binding, target) || others.some((other) => leadsTo(binding, other.target));
}

function leadsTo(binding: Binding, target: ProxyTarget): boolean {
  if (target.kind === 'removed' || binding.port !== target.port) return false;
  if (target.kind === 'local') return binding.permission !== null;
  return binding.permission === null && binding.host === target.host;
}
