import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { addressText } from '../../base/host.ts';
import type { Logger } from '../../base/logger.ts';
import type { AdminPeer, ClusterLink, NodeAnswers } from './cluster-link.ts';
import { MemberDonors } from './donors.ts';
import type { ExitReason } from './exit-reason.ts';
import type { LocalMember } from './local-member.ts';
import type { ClusterLatency } from './status/latency-report.ts';
import { isLinkUp } from './status/link-problems.ts';
import {
  type ClusterStatus,
  type ExitError,
  type LastSeen,
  type MemberStatus,
  type NodeStatus,
  type ReachedMember,
  reachedOf,
  type UnreachableMember,
} from './status/node-status.ts';
import { tooOldFault } from './status/release.ts';
import type { ClusterSessions } from './status/session-report.ts';
import type { StatementRequest, SuspectStatement } from './status/suspect-statement.ts';

export interface ClusterOptions {
  readonly self: string;
  /** All members, this node included. The list grows in place when members are added. */
  readonly members: readonly AdminPeer[];
  /** Whether a committed membership change has removed this member. */
  readonly hasLeft: (id: string) => boolean;
  readonly local: LocalMember;
  readonly link: ClusterLink;
  /** Asks this node to restart. Resolves with the reason for a refusal, or null. */
  readonly onRestart?: (() => Promise<string | null>) | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The requests that only read. Each is also a method of `LocalMember`. */
type QueryKind = 'status' | 'latency' | 'sessions';

type MemberAnswer<Kind extends QueryKind> =
  | { readonly kind: 'reached'; readonly id: string; readonly report: NodeAnswers[Kind] }
  | UnreachableMember;

const queryTimeoutMs = scaledDeadline(1500);
const briefTimeoutMs = scaledDeadline(200);
/** Shorter than a query, because the node that asked for the relay is waiting. */
const relayTimeoutMs = scaledDeadline(1000);
const broadcastTimeoutMs = scaledDeadline(60_000);

/** This node's access to all members: queries, broadcasts and their snapshots. */
export class Peers {
  readonly donors: MemberDonors;
  readonly #options: ClusterOptions;
  readonly #lastSeen = new Map<string, LastSeen>();
  readonly #exitReasons = new Map<string, ExitError>();
  /** Removed members that have stopped answering. Queries no longer wait for them. */
  readonly #gone = new Set<string>();

  constructor(options: ClusterOptions) {
    this.#options = options;
    this.donors = new MemberDonors(options);
  }

  /**
   * The current status of every member. With `mayRelay`, a member that does not answer is also
   * queried through a third node that has a Raft connection to it. With `awaited`, the other
   * members get only a moment to answer.
   */
  async status(
    options: { readonly mayRelay?: boolean; readonly awaited?: readonly string[] } = {},
  ): Promise<ClusterStatus> {
    const { mayRelay = false, awaited } = options;
    const ask = (peer: AdminPeer): Promise<MemberStatus> =>
      this.#statusOf(peer, (awaited?.includes(peer.id) ?? true) ? queryTimeoutMs : briefTimeoutMs);
    const direct = (await this.#queryAll(ask)).map((member) => this.#withHistory(member));
    const nodes = mayRelay
      ? await Promise.all(direct.map((member) => this.#relayed(member, direct)))
      : direct;
    return { askedNode: this.#options.self, nodes };
  }

  /** Fetches the status of a member for a node that cannot reach that member itself. */
  async relayStatus(id: string): Promise<NodeAnswers['relay-status']> {
    const peer = this.#options.members.find((member) => member.id === id);
    const answer = peer && (await this.#query(peer, 'status', relayTimeoutMs));
    return { status: answer?.kind === 'reached' ? answer.report : null };
  }

  async latency(): Promise<ClusterLatency> {
    return {
      askedNode: this.#options.self,
      nodes: await this.#queryAll((peer) => this.#ask(peer, 'latency')),
    };
  }

  async sessions(): Promise<ClusterSessions> {
    return {
      askedNode: this.#options.self,
      nodes: await this.#queryAll((peer) => this.#ask(peer, 'sessions')),
    };
  }

  /** The status of one node, which need not be a member yet. */
  async statusOf(peer: AdminPeer): Promise<MemberStatus> {
    return memberStatusOf(await this.#query(peer, 'status'));
  }

  /** Sends the report to every other member. A member that is down runs no statements to refuse. */
  broadcastStatements(statements: StatementRequest): void {
    const { link, members, self } = this.#options;
    const options = { timeoutMs: broadcastTimeoutMs, forwardedBy: self };
    for (const member of members) {
      if (member.id !== self) void link.send(member, { kind: 'statements', statements }, options);
    }
  }

  /** The suspect statements that a member knows; none if it does not answer. */
  async suspectsOf(id: string): Promise<readonly SuspectStatement[]> {
    const { link, members } = this.#options;
    const peer = members.find((member) => member.id === id);
    if (peer === undefined) return [];
    const reply = await link.send(peer, { kind: 'suspects' }, { timeoutMs: queryTimeoutMs });
    return reply.kind === 'answered' ? reply.answer.suspects : [];
  }

  /** Records why a member exited. Its status shows the reason until it answers again. */
  recordExit({ node, code, message }: ExitReason): void {
    this.#exitReasons.set(node, { code, message });
    this.#options.logger.warn('node-ended', { node, code, message });
  }

  async #queryAll<Answer extends { readonly kind: 'reached' | 'unreachable' }>(
    query: (peer: AdminPeer) => Promise<Answer>,
  ): Promise<readonly Answer[]> {
    const { hasLeft, members } = this.#options;
    const awaited = members.filter(({ id }) => !(hasLeft(id) && this.#gone.has(id)));
    const answers = await Promise.all(
      awaited.map(async (member): Promise<Answer[]> => {
        const answer = await query(member);
        if (answer.kind === 'unreachable' && hasLeft(member.id)) {
          this.#gone.add(member.id);
          return [];
        }
        this.#gone.delete(member.id);
        return [answer];
      }),
    );
    return answers.flat();
  }

  #ask<Kind extends QueryKind>(
    peer: AdminPeer,
    kind: Kind,
    timeoutMs?: number,
  ): Promise<MemberAnswer<Kind>> {
    return peer.id === this.#options.self ? this.#own(kind) : this.#query(peer, kind, timeoutMs);
  }

  async #statusOf(peer: AdminPeer, timeoutMs: number): Promise<MemberStatus> {
    const sentMs = this.#options.clock.wallMs();
    const answer = await this.#ask(peer, 'status', timeoutMs);
    return answer.kind === 'reached' ? this.#reached(peer.id, answer.report, sentMs) : answer;
  }

  async #relayed(member: MemberStatus, nodes: readonly MemberStatus[]): Promise<MemberStatus> {
    if (member.kind === 'reached') return member;
    const { clock, link, members, self } = this.#options;
    const third = reachedOf({ nodes }).find(
      (status) => status.node !== self && isLinkUp(status, member.id) === true,
    );
    const peer = members.find(({ id }) => id === third?.node);
    if (peer === undefined) return member;
    const sentMs = clock.wallMs();
    const request = { kind: 'relay-status', node: member.id } as const;
    const reply = await link.send(peer, request, { timeoutMs: queryTimeoutMs });
    if (reply.kind !== 'answered' || reply.answer.status === null) return member;
    if (tooOldFault(reply.answer.status) !== null) return member;
    const relay = { by: peer.id, direct: member };
    return { ...this.#reached(member.id, reply.answer.status, sentMs), relay };
  }

  /**
   * The member read its clock between `sentMs` and now. Only a reading outside that interval counts
   * as a difference, so that a slow answer never looks like a wrong clock.
   */
  #reached(id: string, status: NodeStatus, sentMs: number): ReachedMember {
    const { clockMs } = status;
    if (clockMs === undefined) return { kind: 'reached', id, status };
    const nearestMs = Math.min(Math.max(clockMs, sentMs), this.#options.clock.wallMs());
    return { kind: 'reached', id, status, clockAheadMs: clockMs - nearestMs };
  }

  async #own<Kind extends QueryKind>(kind: Kind): Promise<MemberAnswer<Kind>> {
    const { local, self } = this.#options;
    return { kind: 'reached', id: self, report: (await local[kind]()) as NodeAnswers[Kind] };
  }

  async #query<Kind extends QueryKind>(
    peer: AdminPeer,
    kind: Kind,
    timeoutMs: number = queryTimeoutMs,
  ): Promise<MemberAnswer<Kind>> {
    const { id } = peer;
    const reply = await this.#options.link.send(peer, { kind }, { timeoutMs });
    const address = addressText(peer.host, peer.adminPort);
    if (reply.kind !== 'answered')
      return { kind: 'unreachable', id, address, reason: reply.reason };
    const fault = kind === 'status' ? tooOldFault(reply.answer as NodeStatus) : null;
    if (fault !== null) return { kind: 'unreachable', id, address, reason: `${fault}; upgrade it` };
    return { kind: 'reached', id, report: reply.answer as NodeAnswers[Kind] };
  }

  /** Adds to an unreachable member when it last answered, where its files are and why it exited. */
  #withHistory(member: MemberStatus): MemberStatus {
    if (member.kind === 'reached') {
      const at = new Date(this.#options.clock.wallMs()).toISOString();
      this.#lastSeen.set(member.id, { at, files: member.status.files ?? null });
      this.#exitReasons.delete(member.id);
      return member;
    }
    const lastSeen = this.#lastSeen.get(member.id);
    const lastWords = this.#exitReasons.get(member.id);
    return {
      ...member,
      ...(lastSeen !== undefined && { lastSeen }),
      ...(lastWords !== undefined && { lastWords }),
    };
  }
}

function memberStatusOf(answer: MemberAnswer<'status'>): MemberStatus {
  if (answer.kind === 'unreachable') return answer;
  return { kind: 'reached', id: answer.id, status: answer.report };
}
