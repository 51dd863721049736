import { hash } from 'node:crypto';
import { isDiskId } from '../core/disk.ts';
import { allMembers, isVoting, type Membership } from '../core/membership.ts';

// Which founding a log descends from. Two clusters that were created under one cluster id use the
// same indexes and terms for other entries, so Raft itself would mix their logs. Pure.

export interface LogOrigin {
  /**
   * A digest of the cluster's first configuration. Null if that is not known, because version 0.5.0
   * and earlier did not record it.
   */
  readonly founding: string | null;
  /** Disks that have voted with this log. A disk votes only in the cluster whose log it holds. */
  readonly disks: readonly string[];
}

/** This keeps a hello well below its limit. */
const disksMax = 64;

function foundingOf(first: Membership): string {
  return hash('sha256', votingDisks(first).toSorted().join()).slice(0, 32);
}

/** The origin of a log that begins with this configuration. */
export function originOfFounding(first: Membership): LogOrigin {
  return { founding: foundingOf(first), disks: votingDisks(first) };
}

/** Adds the voters of the log's newest configuration to what was recorded before. */
export function currentOrigin(recorded: LogOrigin | null, newest: Membership): LogOrigin {
  const disks = new Set([...votingDisks(newest), ...(recorded?.disks ?? [])]);
  return { founding: recorded?.founding ?? null, disks: [...disks].slice(0, disksMax) };
}

export function areRelated(one: LogOrigin, other: LogOrigin): boolean {
  if (one.founding !== null && other.founding !== null) return one.founding === other.founding;
  // Only a cluster that version 0.1.0a has founded names no disks.
  if (one.disks.length === 0 || other.disks.length === 0)
    return one.founding === null && other.founding === null;
  return one.disks.some((disk) => other.disks.includes(disk));
}

/**
 * Whether the votes have only moved between the members of this configuration, as between two
 * zones. One disk proves nothing: a log of version 0.5.0 can list that of any founder as a learner.
 */
export function haveVotesMoved(origin: LogOrigin, membership: Membership): boolean {
  return origin.disks.filter((disk) => namesDisk(membership, disk)).length > 1;
}

/** `founding:disk,disk`, or the empty text for a node without a log. */
export function originText(origin: LogOrigin | null): string {
  return origin === null ? '' : `${origin.founding ?? ''}:${origin.disks.join()}`;
}

/** Returns undefined for a text that `originText` did not write. */
export function parseOrigin(text: string): LogOrigin | null | undefined {
  if (text === '') return null;
  const [, founding, list] = /^([0-9a-f]{32}|):([0-9a-f,]*)$/.exec(text) ?? [];
  if (founding === undefined || list === undefined) return undefined;
  const disks = list === '' ? [] : list.split(',');
  if (disks.length > disksMax || !disks.every(isDiskId)) return undefined;
  return { founding: founding === '' ? null : founding, disks };
}

function votingDisks({ incoming, outgoing }: Membership): readonly string[] {
  return [...incoming, ...outgoing].filter(isVoting).flatMap(({ disk }) => disk ?? []);
}

/** Whether the configuration records this disk for any member, also for a learner. */
export function namesDisk(membership: Membership, id: string): boolean {
  return allMembers(membership).some(({ disk }) => disk === id);
}
