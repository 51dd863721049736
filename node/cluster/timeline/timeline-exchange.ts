import { scaledDeadline } from '../../../base/deadline.ts';
import type { AdminPeer } from '../cluster-link.ts';
import type { ClusterOptions } from '../peers.ts';
import type { NodeStatus } from '../status/node-status.ts';
import type { EventTimeline } from './timeline.ts';
import { type ClusterTimeline, isTimelineEvent } from './timeline-event.ts';

export type ExchangeOptions = Pick<ClusterOptions, 'hasLeft' | 'link' | 'members' | 'self'>;

const timeoutMs = scaledDeadline(1500);

/**
 * Copies the events of the other members into this node's timeline. They pass on what they have
 * copied themselves, so the events of a node outlive it and cross a cut link.
 */
export class TimelineExchange {
  readonly #timeline: EventTimeline;
  readonly #options: ExchangeOptions;
  /** How far each member's timeline has been read. */
  readonly #cursors = new Map<string, string>();
  /** The requests in progress. Each resolves with why it failed, or null. */
  readonly #fetches = new Map<string, Promise<string | null>>();

  constructor(timeline: EventTimeline, options: ExchangeOptions) {
    this.#timeline = timeline;
    this.#options = options;
  }

  /** Asks only the members whose status shows that they have new events. */
  update(statuses: readonly NodeStatus[]): void {
    for (const peer of this.#others) {
      const cursor = statuses.find(({ node }) => node === peer.id)?.historyCursor;
      if (cursor !== undefined && cursor !== this.#cursors.get(peer.id)) void this.#fetch(peer);
    }
  }

  /** Asks all members now, and answers with the events after `cursor`. */
  async collect(cursor: string | null): Promise<ClusterTimeline> {
    const failures = await Promise.all(
      this.#others.map(async (peer) => {
        const reason = await this.#fetch(peer);
        return reason === null ? [] : [{ id: peer.id, reason }];
      }),
    );
    const { events, cursor: next } = this.#timeline.after(cursor);
    return { askedNode: this.#options.self, events, cursor: next, missing: failures.flat() };
  }

  get #others(): readonly AdminPeer[] {
    const { members, self, hasLeft } = this.#options;
    return members.filter(({ id }) => id !== self && !hasLeft(id));
  }

  #fetch(peer: AdminPeer): Promise<string | null> {
    const running =
      this.#fetches.get(peer.id) ?? this.#ask(peer).finally(() => this.#fetches.delete(peer.id));
    this.#fetches.set(peer.id, running);
    return running;
  }

  async #ask(peer: AdminPeer): Promise<string | null> {
    const request = { kind: 'history', after: this.#cursors.get(peer.id) ?? null } as const;
    const reply = await this.#options.link.send(peer, request, { timeoutMs });
    if (reply.kind !== 'answered') return reply.reason;
    if (!Array.isArray(reply.answer?.events)) return 'its answer has no events';
    for (const event of reply.answer.events) {
      if (isTimelineEvent(event)) this.#timeline.add(event);
    }
    this.#cursors.set(peer.id, reply.answer.cursor);
    return null;
  }
}
