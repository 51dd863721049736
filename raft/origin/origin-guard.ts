import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import type { StateFile } from '../../base/state-file.ts';
import type { Disk } from '../core/disk.ts';
import { isVoting, membersMax } from '../core/membership.ts';
import { bootstrapIndex } from '../core/membership-history.ts';
import type { Message } from '../core/messages.ts';
import type { NodeId } from '../core/types.ts';
import type { RaftStatus } from '../raft-api.ts';
import {
  areRelated,
  currentOrigin,
  haveVotesMoved,
  type LogOrigin,
  namesDisk,
  originOfFounding,
  originText,
} from './log-origin.ts';
import { writeOriginRecord } from './origin-file.ts';

/** Decides on each message of one connection. `reconnect` ends it, so that the peer dials again. */
export type MessageFilter = (message: Message) => 'deliver' | 'drop' | 'reconnect';

export interface OriginGuardOptions {
  readonly file: StateFile;
  readonly disk: Disk;
  /** What `file` says about this log. */
  readonly recorded: LogOrigin | null;
  /** The peers that had another cluster's log when they last connected. The guard updates it. */
  readonly foreignPeers: Set<NodeId>;
  readonly status: () => RaftStatus;
  /** Ends the connection to this peer. For null, ends all in both directions. */
  readonly reconnect: (peer: NodeId | null) => void;
  /** See `isOutnumberedFounder`. */
  readonly onBarred: (isBarred: boolean) => void;
  readonly logger: Logger;
}

/** Why a connection is refused. */
export const foreignLog = {
  reason: 'other-history',
  detail: 'the two logs belong to different clusters with one cluster id; see binraft status',
} as const;

/** The messages that only a node with a log sends. */
const ofLeaders: ReadonlySet<Message['kind']> = new Set(['append-request', 'install-snapshot']);
const ofCandidates: ReadonlySet<Message['kind']> = new Set(['pre-vote-request', 'vote-request']);

/** Keeps the messages of nodes whose logs descend from another founding away from Raft. */
export class OriginGuard {
  readonly #options: OriginGuardOptions;
  #recorded: LogOrigin | null;
  readonly #foreign: Set<NodeId>;
  /** The origin of a leader is being recorded, before this node takes anything of its log. */
  #isJoining = false;
  #isBarred = false;
  #seenMembershipIndex = 0;
  #saving: Promise<unknown> = Promise.resolve();

  constructor(options: OriginGuardOptions) {
    this.#options = options;
    this.#recorded = options.recorded;
    this.#foreign = options.foreignPeers;
  }

  /** Null while this node has no log, and may take that of any cluster. */
  get origin(): LogOrigin | null {
    const { lastIndex, membership } = this.#options.status();
    const isEmpty = this.#recorded === null && lastIndex === 0;
    return isEmpty ? null : currentOrigin(this.#recorded, membership);
  }

  /** Whether the peer had another cluster's log when it last connected. */
  isForeign(peer: NodeId): boolean {
    return this.#foreign.has(peer);
  }

  /** Call this at the start, and in each turn in which Raft's status changes. */
  follow(status: RaftStatus): void {
    if (status.membershipIndex !== this.#seenMembershipIndex) this.#readMembership(status);
    const isBarred = this.#foreign.size > 0 && isOutnumberedFounder(status, this.#foreign);
    if (isBarred === this.#isBarred) return;
    this.#isBarred = isBarred;
    this.#options.onBarred(isBarred);
  }

  /** Takes the origin in a hello, which is null without a log. Returns null to refuse it. */
  admit(peer: NodeId, announced: LogOrigin | null): MessageFilter | null {
    const isForeign = announced !== null && this.#isForeignOrigin(announced);
    this.#setForeign(peer, isForeign);
    return isForeign ? null : (message) => this.#screen(message, announced);
  }

  /** The peer has refused a hello of this node for its origin. */
  refusedBy(peer: NodeId): void {
    this.#setForeign(peer, true);
  }

  /** Settles when the file has all that is known so far. */
  async close(): Promise<void> {
    await this.#saving;
  }

  /**
   * The bootstrap entry is the same on all first members, so each derives the origin by itself.
   * Later voters are recorded too, for a peer that returns with an old configuration.
   */
  #readMembership({ membership, membershipIndex }: RaftStatus): void {
    this.#seenMembershipIndex = membershipIndex;
    if (membershipIndex === 0) return;
    const { disk, reconnect } = this.#options;
    const before = this.#recorded;
    const isFounded = membershipIndex === bootstrapIndex && namesDisk(membership, disk.id);
    this.#recorded = isFounded ? originOfFounding(membership) : currentOrigin(before, membership);
    if (originText(this.#recorded) !== originText(before)) void this.#save(this.#recorded);
    if (isFounded && this.#recorded.founding !== before?.founding) reconnect(null);
  }

  #isForeignOrigin(other: LogOrigin): boolean {
    const own = this.origin;
    if (own === null || areRelated(own, other)) return false;
    return haveDigests(own, other) || !haveVotesMoved(other, this.#options.status().membership);
  }

  #screen(message: Message, ofSender: LogOrigin | null): ReturnType<MessageFilter> {
    if (this.#isJoining) return 'drop';
    const isOfLeader = ofLeaders.has(message.kind);
    if (ofSender === null)
      return isOfLeader || ofCandidates.has(message.kind) ? 'reconnect' : 'deliver';
    const hasOrigin = this.#recorded !== null || this.#options.status().lastIndex > 0;
    if (hasOrigin || !isOfLeader) return 'deliver';
    void this.#join(ofSender);
    return 'drop';
  }

  /** If the file cannot be written, the leader's next message starts another attempt. */
  async #join(origin: LogOrigin): Promise<void> {
    this.#isJoining = true;
    const isSaved = await this.#save(origin);
    this.#isJoining = false;
    if (!isSaved) return;
    this.#recorded ??= origin;
    this.#options.reconnect(null);
  }

  #setForeign(peer: NodeId, isForeign: boolean): void {
    if (isForeign === this.#foreign.has(peer)) return;
    if (isForeign) this.#foreign.add(peer);
    else this.#foreign.delete(peer);
    const [oldest] = this.#foreign;
    if (oldest !== undefined && this.#foreign.size > membersMax) this.#foreign.delete(oldest);
    void this.#save(this.#recorded);
    if (isForeign) this.#options.reconnect(peer);
    this.follow(this.#options.status());
  }

  /** Writes run in turn. Returns whether this one has succeeded. */
  #save(origin: LogOrigin | null): Promise<boolean> {
    const { disk, file, logger } = this.#options;
    const write = (): Promise<void> =>
      writeOriginRecord(file, {
        disk: disk.id,
        origin: this.#recorded ?? origin,
        foreignPeers: [...this.#foreign],
      });
    const saved = this.#saving.then(write).then(
      () => true,
      (thrown: unknown) => {
        logger.warn('origin-not-kept', { path: file.path, reason: messageOf(thrown) });
        return false;
      },
    );
    this.#saving = saved;
    return saved;
  }
}

/** Digests decide by themselves. Disks only show what a node has seen of its cluster. */
function haveDigests(own: LogOrigin, other: LogOrigin): boolean {
  return own.founding !== null && other.founding !== null;
}

/**
 * A node that was given data by `adopt`, `restore` or `recover` begins as the only voter, and would
 * serve clients alone. It must not if the members that it waits for have a cluster already, unless
 * a majority of all the members is with it.
 */
function isOutnumberedFounder(
  { membership: { incoming }, peers }: RaftStatus,
  foreign: ReadonlySet<NodeId>,
): boolean {
  const intended = incoming.filter((member) => isVoting(member) || member.promotion !== null);
  // A member that was added later has an address in the log.
  const awaited = intended.filter((member) => !isVoting(member) && member.address === null);
  if (!awaited.some(({ id, disk }) => disk === undefined && foreign.has(id))) return false;
  const isConnected = (id: NodeId): boolean =>
    !foreign.has(id) && peers.some((peer) => peer.id === id && peer.isConnected);
  const own = intended.filter((member) => isVoting(member) || isConnected(member.id));
  return 2 * own.length <= intended.length;
}
