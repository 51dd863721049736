import { isAddress, type MemberAddress } from '../core/membership.ts';
import { isNodeId, type LogIndex, logIndex, type NodeId, nodeId } from '../core/types.ts';
import { helloBytesMax } from './limits.ts';
import { type Channel, type PlainLinkRule, plainLinkRule } from './link-security.ts';
import type { RefusalReason } from './refusal-reason.ts';
import { plainWireVersion, wireVersion } from './wire-codec.ts';
import { packValues, type TupleReader, unpackValues, WireFault } from './wire-values.ts';

/**
 * First field of a hello, so that a stranger is told apart from a binraft node of another version.
 */
const magic = 'binraft';
const helloValuesMax = 16;

/** What both sides must agree on before any message passes (HAZARDS I12, R3). */
export interface Cluster {
  readonly clusterId: string;
  /** Of the settings that must be equal on all nodes. */
  readonly fingerprint: string;
  /**
   * Of the members the cluster began with; empty at a node that waits to be added, and once another
   * configuration is in the log. Two nodes that would begin with different members must never make
   * each other a majority.
   */
  readonly initialMembers: string;
}

/** First frame of a stream: who calls, whom it means to call, and from which cluster. */
export interface Hello extends Cluster {
  /** Of the hello itself, `plainWireVersion`: the answer says how much more may be said. */
  readonly wireVersion: number;
  readonly from: NodeId;
  readonly to: NodeId;
  /** Where the caller can be called: the other side may not know it yet. */
  readonly address: MemberAddress | null;
  /** The entry that the caller's newest configuration stands in; said over TLS alone. */
  readonly membershipIndex: LogIndex;
  /** Said over TLS alone. */
  readonly plainLinks: PlainLinkRule;
}

export type HelloAnswer =
  /** `wireVersion`: what the called side speaks. */
  | {
      readonly kind: 'accepted';
      readonly wireVersion: number;
      /** What the called side holds to; null: it has not said it. */
      readonly plainLinks: PlainLinkRule | null;
    }
  | { readonly kind: 'refused'; readonly reason: string; readonly detail: string };

/** Nodes of releases before TLS take no field more than these had. */
export function encodeHello(hello: Hello, channel: Channel['kind']): Uint8Array {
  const { clusterId, fingerprint, initialMembers, from, to, address } = hello;
  return packValues([
    ...[magic, hello.wireVersion, clusterId, fingerprint, initialMembers, from, to],
    ...[address?.host ?? '', address?.port ?? 0],
    ...(channel === 'tls' ? [hello.membershipIndex, hello.plainLinks] : []),
  ]);
}

export type HelloVerdict =
  | {
      readonly kind: 'accepted';
      readonly from: NodeId;
      readonly address: MemberAddress | null;
      /** Null: the caller has not said it. */
      readonly membershipIndex: LogIndex | null;
      readonly plainLinks: PlainLinkRule | null;
    }
  | { readonly kind: 'refused'; readonly reason: RefusalReason; readonly detail: string };

/**
 * Judges the first frame of a stream at the side that was called. Whoever belongs to the cluster is
 * let in, member or not: it may have become one by a configuration that is not here yet.
 */
export function judgeHello(
  bytes: Uint8Array,
  here: Cluster & { readonly self: NodeId },
  channel: Channel,
): HelloVerdict {
  if (bytes.length > helloBytesMax) return refused('malformed', `${bytes.length} bytes`);
  try {
    return judge(unpackValues(bytes, { valuesMax: helloValuesMax }), here, channel);
  } catch (error) {
    if (error instanceof WireFault) return refused('malformed', error.message);
    throw error;
  }
}

function judge(
  tuple: TupleReader,
  here: Cluster & { readonly self: NodeId },
  channel: Channel,
): HelloVerdict {
  if (tuple.text() !== magic) return refused('malformed', 'no hello of a binraft node');
  const version = tuple.natural();
  // A later version may have more fields: nothing behind it is looked at.
  if (version !== plainWireVersion) {
    const detail = `${version} called ${plainWireVersion}: run releases that follow each other`;
    return refused('wire-version', detail);
  }
  const clusterId = tuple.text();
  if (clusterId !== here.clusterId) {
    return refused('cluster-id', `${clusterId} called ${here.clusterId}: check the addresses`);
  }
  if (channel.kind === 'plain' && !channel.isAllowed) {
    return refused('no-tls', 'install this release there: nodes speak TLS alone');
  }
  if (tuple.text() !== here.fingerprint) {
    return refused('config-fingerprint', 'make the cluster settings equal on all nodes');
  }
  const initialMembers = tuple.text();
  const from = tuple.text();
  const to = tuple.text();
  const address = { host: tuple.text(), port: tuple.natural() };
  // Behind it, later releases may say more.
  const isSecured = channel.kind === 'tls';
  const membershipIndex = isSecured ? logIndex(tuple.natural()) : null;
  const plainLinks = isSecured ? plainLinkRule(tuple.text()) : null;
  if (!isSecured) tuple.end();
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
    }
  );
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

/** Nodes of version 0.1.0a read no further than the `true`. */
export function encodeAnswer(verdict: HelloVerdict, plainLinks: PlainLinkRule): Uint8Array {
  return verdict.kind === 'accepted'
    ? packValues([true, wireVersion, plainLinks])
    : packValues([false, verdict.reason, verdict.detail]);
}

/** What the called side answered; anything unexpected counts as a refusal. */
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
