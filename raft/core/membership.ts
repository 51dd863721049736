import type { DiskId } from './disk.ts';
import type { VoterSets } from './quorum.ts';
import type { NodeId } from './types.ts';

/**
 * A `voter` replicates, votes, and may lead and serve clients. A `witness` stores the log and
 * votes, but has no database, and transfers leadership as soon as it is elected. A `learner`
 * replicates, but is in no quorum and never campaigns (Raft thesis §4.2.1).
 */
export const memberKinds = ['voter', 'learner', 'witness'] as const;
export type MemberKind = (typeof memberKinds)[number];

/** The address of a member's Raft port. */
export interface MemberAddress {
  readonly host: string;
  readonly port: number;
}

/** A node's part in a configuration. */
export interface Member {
  readonly id: NodeId;
  readonly kind: MemberKind;
  /** Null if each node takes the address from its own settings. */
  readonly address: MemberAddress | null;
  /**
   * The kind to which the leader promotes this learner once it has caught up. Null for a permanent
   * learner, and for all other kinds.
   */
  readonly promotion: 'voter' | 'witness' | null;
  /** See `disk.ts`. Version 0.1.0a recorded no disk ids, so it is absent in those logs. */
  readonly disk?: DiskId;
}

/**
 * One configuration, or two while the cluster moves from one to the other (Raft thesis §4.3): then
 * `outgoing` is the old one, and every decision needs a majority of the voters of each. `outgoing`
 * is empty otherwise.
 */
export interface Membership {
  readonly incoming: readonly Member[];
  readonly outgoing: readonly Member[];
}

/** Members of one configuration; a majority of more would need too many disks for each commit. */
export const membersMax = 32;

/** A node that waits to be added knows of nobody. */
export const emptyMembership: Membership = { incoming: [], outgoing: [] };

export function voterMember(id: NodeId, address: MemberAddress | null = null): Member {
  return { id, kind: 'voter', address, promotion: null };
}

/** A configuration of these voters, whose addresses come from each node's settings. */
export function membershipOfVoters(ids: readonly NodeId[]): Membership {
  return { incoming: ids.map((id) => voterMember(id)), outgoing: [] };
}

export function isJoint(membership: Membership): boolean {
  return membership.outgoing.length > 0;
}

export function isVoting(member: Member): boolean {
  return member.kind !== 'learner';
}

/** Whether the member needs no database: a witness, or a learner that is to become one. */
export function isWithoutState({ kind, promotion }: Member): boolean {
  return kind === 'witness' || promotion === 'witness';
}

/** Whether the configuration records disk ids. Version 0.1.0a recorded none. */
export function hasDiskIds(membership: Membership): boolean {
  return allMembers(membership).some(({ disk }) => disk !== undefined);
}

/** The members that form quorums: voters and witnesses, but never learners (HAZARDS I11). */
export function voterSetsOf(membership: Membership): VoterSets {
  return {
    incoming: votersOf(membership.incoming),
    outgoing: votersOf(membership.outgoing),
  };
}

/** The members of the incoming configuration, followed by those that are about to leave. */
export function allMembers({ incoming, outgoing }: Membership): readonly Member[] {
  if (outgoing.length === 0) return incoming;
  const leaving = outgoing.filter((member) => !incoming.some(({ id }) => id === member.id));
  return [...incoming, ...leaving];
}

/** Finds a member, preferring the incoming configuration. Null if neither lists the node. */
export function memberOf({ incoming, outgoing }: Membership, id: NodeId): Member | null {
  // Plain loops, because this runs for each peer after each step.
  for (const member of incoming) if (member.id === id) return member;
  for (const member of outgoing) if (member.id === id) return member;
  return null;
}

/** Configurations with the same voters may follow each other without a joint one between them. */
export function haveSameVoters(left: readonly Member[], right: readonly Member[]): boolean {
  const one = votersOf(left);
  const other = votersOf(right);
  return one.length === other.length && one.every((id) => other.includes(id));
}

/** Returns why a configuration is invalid, or null. An empty configuration is invalid. */
export function membershipFault({ incoming, outgoing }: Membership): string | null {
  const fault = configurationFault(incoming);
  if (fault !== null || outgoing.length === 0) return fault;
  return configurationFault(outgoing);
}

function configurationFault(members: readonly Member[]): string | null {
  if (members.length > membersMax)
    return `${members.length} members, but at most ${membersMax} are allowed`;
  const twice = members.find((member, position) =>
    members.some(({ id }, other) => id === member.id && other < position),
  );
  if (twice !== undefined) return `${twice.id} is named twice`;
  const unpromotable = members.find(
    ({ kind, promotion }) => kind !== 'learner' && promotion !== null,
  );
  if (unpromotable !== undefined)
    return `${unpromotable.id} is a ${unpromotable.kind} and cannot be promoted`;
  const unaddressable = members.find(({ address }) => address !== null && !isAddress(address));
  if (unaddressable !== undefined) return `${unaddressable.id} has no usable address`;
  if (!members.some(isVoting)) return 'no voter is left';
  if (!members.some(({ kind }) => kind === 'voter')) return 'only witnesses are left';
  return null;
}

const hostPattern = /^[\x21-\x7e]{1,253}$/;
const portMax = 65_535;

/** A host name or address of printable ASCII, and a port. */
export function isAddress({ host, port }: MemberAddress): boolean {
  return hostPattern.test(host) && Number.isInteger(port) && port >= 1 && port <= portMax;
}

function votersOf(members: readonly Member[]): readonly NodeId[] {
  return members.filter(isVoting).map(({ id }) => id);
}
