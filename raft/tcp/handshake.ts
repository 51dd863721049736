import { isAddress, type MemberAddress } from '../core/membership.ts';
import { isNodeId, type LogIndex, logIndex, type NodeId, nodeId } from '../core/types.ts';
import { originText, parseOrigin } from '../origin/log-origin.ts';
import type { AnnouncedOrigin } from '../origin/origin-guard.ts';
import { helloBytesMax } from './limits.ts';
import { type Channel, type PlainLinkRule, plainLinkRule } from './link-security.ts';
import type { RefusalReason } from './refusal-reason.ts';
import { plainWireVersion, wireVersion } from './wire-codec.ts';
import { packValues, type TupleReader, unpackValues, WireFault } from './wire-values.ts';

/** The first field of a hello. It distinguishes another program from another binraft version. */
const magic = 'binraft';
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
  /** Always `plainWireVersion`. The answer carries the newest version that may be used. */
  readonly wireVersion: number;
  readonly from: NodeId;
  readonly to: NodeId;
  /** The caller's Raft address, which the receiver may not know yet. */
  readonly address: MemberAddress | null;
  /** The index of the caller's newest configuration. It is sent only over TLS. */
  readonly membershipIndex: LogIndex;
  /** The caller's rule for plaintext links. It is sent only over TLS. */
  readonly plainLinks: PlainLinkRule;
  /** Where the caller's log comes from. It is sent only over TLS. */
  readonly origin: AnnouncedOrigin;
}

export type HelloAnswer =
  /** `wireVersion` is the newest version that the receiver supports. */
  | {
      readonly kind: 'accepted';
      readonly wireVersion: number;
      /** The receiver's rule for plaintext links; null if it sent none. */
      readonly plainLinks: PlainLinkRule | null;
    }
  | { readonly kind: 'refused'; readonly reason: string; readonly detail: string };

/** Version 0.1.0a has no TLS and rejects extra fields, so they are sent only over TLS. */
export function encodeHello(hello: Hello, channel: Channel['kind']): Uint8Array {
  const { clusterId, fingerprint, initialMembers, from, to, address } = hello;
  return packValues([
    ...[magic, hello.wireVersion, clusterId, fingerprint, initialMembers, from, to],
    ...[address?.host ?? '', address?.port ?? 0],
    ...(channel === 'tls' ? [hello.membershipIndex, hello.plainLinks] : []),
    ...(channel === 'tls' && hello.origin !== 'unsaid' ? [originText(hello.origin)] : []),
  ]);
}

export type HelloVerdict =
  | {
      readonly kind: 'accepted';
      readonly from: NodeId;
      readonly address: MemberAddress | null;
      /** Null if the caller did not send it. */
      readonly membershipIndex: LogIndex | null;
      readonly plainLinks: PlainLinkRule | null;
      readonly origin: AnnouncedOrigin;
    }
  | { readonly kind: 'refused'; readonly reason: RefusalReason; readonly detail: string };

/**
 * Validates a hello on the receiving side. Any node of the cluster is accepted, because it may be a
 * member in a configuration that has not arrived here yet.
 */
export function validateHello(
  bytes: Uint8Array,
  here: Cluster & { readonly self: NodeId },
  channel: Channel,
): HelloVerdict {
  if (bytes.length > helloBytesMax) return refused('malformed', `${bytes.length} bytes`);
  try {
    return validateFields(unpackValues(bytes, { valuesMax: helloValuesMax }), here, channel);
  } catch (error) {
    if (error instanceof WireFault) return refused('malformed', error.message);
    throw error;
  }
}

function validateFields(
  tuple: TupleReader,
  here: Cluster & { readonly self: NodeId },
  channel: Channel,
): HelloVerdict {
  if (tuple.text() !== magic) return refused('malformed', 'no hello of a binraft node');
  const version = tuple.natural();
  // Another version may have other fields, so check the version before reading on.
  if (version !== plainWireVersion) {
    const detail = `${version} called ${plainWireVersion}: run releases that follow each other`;
    return refused('wire-version', detail);
  }
  const clusterId = tuple.text();
  if (clusterId !== here.clusterId) {
    return refused('cluster-id', `${clusterId} called ${here.clusterId}: check the addresses`);
  }
  if (channel.kind === 'plain' && !channel.isAllowed) {
    return refused('no-tls', 'install this release there: nodes accept only TLS');
  }
  if (tuple.text() !== here.fingerprint) {
    return refused('config-fingerprint', 'make the cluster settings equal on all nodes');
  }
  const initialMembers = tuple.text();
  const from = tuple.text();
  const to = tuple.text();
  const address = { host: tuple.text(), port: tuple.natural() };
  // Over TLS, later releases may append more fields.
  const isSecured = channel.kind === 'tls';
  const membershipIndex = isSecured ? logIndex(tuple.natural()) : null;
  const plainLinks = isSecured ? plainLinkRule(tuple.text()) : null;
  if (!isSecured) tuple.end();
  const origin = readOrigin(tuple);
  if (origin === undefined) return refused('malformed', 'the origin of the log');
  const areBothNew = initialMembers !== '' && here.initialMembers !== '';
  if (areBothNew && initialMembers !== here.initialMembers) {
    return refused('initial-members', 'let the cluster begin with the same members on all nodes');
  }
  return (
    refusedForNames({ from, to, self: here.self }, channel) ?? {
      kind: 'accepted',
      from: nodeId(from),
      address: isAddress(address) ? address : null,
      membershipIndex,
      plainLinks,
      origin,
    }
  );
}

/** Returns undefined for a malformed one. */
function readOrigin(tuple: TupleReader): AnnouncedOrigin | undefined {
  return tuple.left > 0 ? parseOrigin(tuple.text()) : 'unsaid';
}

function refusedForNames(
  { from, to, self }: { readonly from: string; readonly to: string; readonly self: NodeId },
  channel: Channel,
): HelloVerdict | null {
  if (to !== self) {
    return refused('wrong-node', `${to} was called and ${self} answers: check the addresses`);
  }
  if (!isNodeId(from)) return refused('malformed', 'the name of the caller');
  if (from === self) return refused('wrong-node', `${from} is the name of both sides`);
  if (channel.kind === 'tls' && channel.caller !== from) {
    return refused('certificate', `${channel.caller} says that it is ${from}`);
  }
  return null;
}

function refused(reason: RefusalReason, detail: string): HelloVerdict {
  return { kind: 'refused', reason, detail };
}

/** Version 0.1.0a reads no further than the `true`. */
export function encodeAnswer(verdict: HelloVerdict, plainLinks: PlainLinkRule): Uint8Array {
  return verdict.kind === 'accepted'
    ? packValues([true, wireVersion, plainLinks])
    : packValues([false, verdict.reason, verdict.detail]);
}

/** Decodes the answer to a hello. Anything unexpected counts as a refusal. */
export function decodeAnswer(bytes: Uint8Array): HelloAnswer {
  if (bytes.length > helloBytesMax) return { ...malformedAnswer, detail: `${bytes.length} bytes` };
  try {
    const tuple = unpackValues(bytes, { valuesMax: helloValuesMax });
    if (tuple.boolean()) {
      return {
        kind: 'accepted',
        wireVersion: tuple.left > 0 ? tuple.natural() : plainWireVersion,
        plainLinks: tuple.left > 0 ? plainLinkRule(tuple.text()) : null,
      };
    }
    return { kind: 'refused', reason: tuple.text(), detail: tuple.text() };
  } catch (error) {
    if (error instanceof WireFault) return { ...malformedAnswer, detail: error.message };
    throw error;
  }
}

const malformedAnswer = { kind: 'refused', reason: 'malformed' } as const;
