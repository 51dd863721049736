import { isAddress, type MemberAddress } from '../core/membership.ts';
import { isNodeId, type LogIndex, logIndex, type NodeId, nodeId } from '../core/types.ts';
import { type LogOrigin, originText, parseOrigin } from '../origin/log-origin.ts';
import { helloBytesMax } from './limits.ts';
import { type LinkFault, outdated, type RefusalReason } from './refusal-reason.ts';
import { wireVersion } from './wire-codec.ts';
import { packValues, type TupleReader, unpackValues, WireFault } from './wire-values.ts';

/** The first field of a hello. It distinguishes another program from another binraft version. */
const magic = 'binraft';
/** The second field. Later releases append fields, and keep this number. */
const helloLayout = 3;
/** Nothing here reads this field. Version 0.7.0 demands it, and then refuses links without TLS. */
const plainLinks = 'refused';
const helloValuesMax = 16;

/** Both sides must agree on these before any message passes (HAZARDS I12, R3). */
export interface Cluster {
  readonly clusterId: string;
  /** A hash of the settings that must be equal on all nodes. */
  readonly fingerprint: string;
  /**
   * A fingerprint of the initial members. It is empty on a node that waits to be added, and once
   * the log has a configuration. Nodes with different initial members must never form a majority.
   */
  readonly initialMembers: string;
}

/** The first frame of a connection: the caller, the intended receiver, and their cluster. */
export interface Hello extends Cluster {
  readonly from: NodeId;
  readonly to: NodeId;
  /** The caller's Raft address, which the receiver may not know yet. */
  readonly address: MemberAddress | null;
  /** The index of the caller's newest configuration. */
  readonly membershipIndex: LogIndex;
  /** Where the caller's log comes from; null without a log. */
  readonly origin: LogOrigin | null;
}

export type HelloAnswer =
  /** `wireVersion` is the newest version that the receiver supports. */
  | { readonly kind: 'accepted'; readonly wireVersion: number }
  | { readonly kind: 'refused'; readonly reason: string; readonly detail: string };

export function encodeHello(hello: Hello): Uint8Array {
  const { clusterId, fingerprint, initialMembers, from, to, address } = hello;
  return packValues([
    ...[magic, helloLayout, clusterId, fingerprint, initialMembers, from, to],
    ...[address?.host ?? '', address?.port ?? 0],
    ...[hello.membershipIndex, plainLinks, originText(hello.origin)],
  ]);
}

export type HelloVerdict =
  | ({ readonly kind: 'accepted' } & Pick<Hello, 'from' | 'address' | 'membershipIndex' | 'origin'>)
  | ({ readonly kind: 'refused' } & LinkFault);

/**
 * Validates a hello on the receiving side. Any node of the cluster is accepted, because it may be a
 * member in a configuration that has not arrived here yet. `caller` is the certificate's node.
 */
export function validateHello(
  bytes: Uint8Array,
  here: Cluster & { readonly self: NodeId },
  caller: NodeId,
): HelloVerdict {
  if (bytes.length > helloBytesMax) return refused('malformed', `${bytes.length} bytes`);
  try {
    return validateFields(unpackValues(bytes, { valuesMax: helloValuesMax }), here, caller);
  } catch (error) {
    if (error instanceof WireFault) return refused('malformed', error.message);
    throw error;
  }
}

function validateFields(
  tuple: TupleReader,
  here: Cluster & { readonly self: NodeId },
  caller: NodeId,
): HelloVerdict {
  if (tuple.text() !== magic) return refused('malformed', 'no hello of a binraft node');
  // Another layout may have other fields, so check it before reading on.
  const layout = tuple.natural();
  if (layout !== helloLayout)
    return { kind: 'refused', ...outdated(layout < helloLayout ? caller : here.self) };
  const clusterId = tuple.text();
  if (clusterId !== here.clusterId) {
    return refused('cluster-id', `${clusterId} called ${here.clusterId}: check the addresses`);
  }
  if (tuple.text() !== here.fingerprint) {
    return refused('config-fingerprint', 'make the cluster settings equal on all nodes');
  }
  const initialMembers = tuple.text();
  const from = tuple.text();
  const to = tuple.text();
  const address = { host: tuple.text(), port: tuple.natural() };
  const membershipIndex = logIndex(tuple.natural());
  tuple.text(); // See `plainLinks`.
  if (tuple.left === 0) return { kind: 'refused', ...outdated(caller) };
  const origin = parseOrigin(tuple.text());
  if (origin === undefined) return refused('malformed', 'the origin of the log');
  const areBothNew = initialMembers !== '' && here.initialMembers !== '';
  if (areBothNew && initialMembers !== here.initialMembers) {
    return refused('initial-members', 'let the cluster begin with the same members on all nodes');
  }
  return (
    refusedForNames({ from, to, self: here.self }, caller) ?? {
      kind: 'accepted',
      from: nodeId(from),
      address: isAddress(address) ? address : null,
      membershipIndex,
      origin,
    }
  );
}

function refusedForNames(
  { from, to, self }: { readonly from: string; readonly to: string; readonly self: NodeId },
  caller: NodeId,
): HelloVerdict | null {
  if (to !== self) {
    return refused('wrong-node', `${to} was called and ${self} answers: check the addresses`);
  }
  if (!isNodeId(from)) return refused('malformed', 'the name of the caller');
  if (from === self) return refused('wrong-node', `${from} is the name of both sides`);
  if (caller !== from) return refused('certificate', `${caller} says that it is ${from}`);
  return null;
}

function refused(reason: RefusalReason, detail: string): HelloVerdict {
  return { kind: 'refused', reason, detail };
}

export function encodeAnswer(verdict: HelloVerdict): Uint8Array {
  return verdict.kind === 'accepted'
    ? packValues([true, wireVersion, plainLinks])
    : packValues([false, verdict.reason, verdict.detail]);
}

/** Decodes the answer to a hello. Anything unexpected counts as a refusal. */
export function decodeAnswer(bytes: Uint8Array): HelloAnswer {
  if (bytes.length > helloBytesMax) return { ...malformedAnswer, detail: `${bytes.length} bytes` };
  try {
    const tuple = unpackValues(bytes, { valuesMax: helloValuesMax });
    if (tuple.boolean()) return { kind: 'accepted', wireVersion: tuple.natural() };
    return { kind: 'refused', reason: tuple.text(), detail: tuple.text() };
  } catch (error) {
    if (error instanceof WireFault) return { ...malformedAnswer, detail: error.message };
    throw error;
  }
}

const malformedAnswer = { kind: 'refused', reason: 'malformed' } as const;
