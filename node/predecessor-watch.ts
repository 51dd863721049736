import { lookup } from 'node:dns/promises';
import { z } from 'zod';
import type { Clock } from '../base/clock.ts';
import { scaledDeadline } from '../base/deadline.ts';
import { dialPort } from '../base/dial-port.ts';
import { messageOf } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import type { PeerAccess } from './admin/client/peer-request.ts';
import { requestPeer } from './admin/client/peer-request.ts';
import type { RetireRequest } from './admin/retire-route.ts';
import type { AdminPeer } from './cluster/cluster-link.ts';
import type { Predecessor } from './directory/predecessor-file.ts';
import { peerAccess } from './identity/admin-access.ts';
import { isRenewalDue } from './identity/certificate-life.ts';
import { makeNodeCredentials } from './identity/node-credentials.ts';

/** Shorter than the time between a node opening its admin port and its MySQL serving clients. */
const pauseMs = 500;
/** The pause if another program has the port, such as a node of the new cluster. */
const otherProgramPauseMs = 5000;
const dialTimeoutMs = scaledDeadline(1000);
const requestTimeoutMs = scaledDeadline(5000);
/** An old cluster that had a leader this recently may only be restarting a node or electing. */
const servingMemoryMs = 60_000;

const statusSchema = z.object({
  clusterId: z.string(),
  raft: z.object({ leaderId: z.string().nullable() }),
});

export interface PredecessorWatchOptions {
  readonly predecessor: Predecessor;
  /** The id of the new cluster. */
  readonly into: string;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * After disaster recovery, permanently shuts down ("retires") each node of the old cluster as soon
 * as it responds, so that its majority cannot serve beside the new one. A retired node is still
 * polled, because its disk may be restored from a copy.
 *
 * An old cluster that has a leader may be a live one whose directories were only copied. It is left
 * alone, unless the operator has confirmed that it is to be retired.
 */
export class PredecessorWatch implements Disposable {
  readonly #options: PredecessorWatchOptions;
  readonly #closing = new AbortController();
  #credentials: { readonly madeMs: number; readonly access: Promise<PeerAccess> } | null = null;
  /** When an old node last reported a leader. */
  #servingMs = Number.NEGATIVE_INFINITY;

  constructor(options: PredecessorWatchOptions) {
    const { predecessor, logger } = options;
    this.#options = options;
    logger.info('predecessor-watched', {
      cluster: predecessor.clusterId,
      nodes: predecessor.members.map(({ id }) => id),
    });
    // Deriving the credentials is slow, so begin before the first request.
    this.#access().catch(() => undefined);
    for (const member of predecessor.members) void this.#watch(member);
  }

  [Symbol.dispose](): void {
    this.#closing.abort();
  }

  async #watch(member: AdminPeer): Promise<void> {
    const { clock, logger } = this.#options;
    const { signal } = this.#closing;
    let lastReason: string | null = null;
    while (!signal.aborted) {
      let isOtherProgram = false;
      if (await isListening(member)) {
        const reason = await this.#retire(member);
        if (signal.aborted) return;
        if (reason === null) logger.warn('old-node-retired', { peer: member.id });
        else if (reason !== lastReason)
          logger.warn('old-node-not-retired', { peer: member.id, reason });
        // One failure may be that of a node that was just starting or ending.
        isOtherProgram = reason !== null && reason === lastReason;
        lastReason = reason;
      } else lastReason = null;
      await clock
        .delay(isOtherProgram ? otherProgramPauseMs : pauseMs, { signal })
        .catch(() => undefined);
    }
  }

  /** Asks the node to retire. Returns null on success, and otherwise the reason. */
  async #retire(member: AdminPeer): Promise<string | null> {
    const { predecessor, into } = this.#options;
    const body: RetireRequest = { recovered: predecessor.clusterId, into };
    try {
      const access = await this.#access();
      const signal = AbortSignal.any([this.#closing.signal, AbortSignal.timeout(requestTimeoutMs)]);
      const objection = predecessor.retiresServing ? null : await this.#objection(member, signal);
      if (objection !== null) return objection;
      const { isOk, status } = await requestPeer(member, { path: '/retire', body, signal }, access);
      return isOk ? null : `it answers with HTTP status ${status}: stop it by hand`;
    } catch (thrown) {
      return `no node of the old cluster is known to answer there: ${messageOf(thrown)}`;
    }
  }

  /** Null if the old cluster is known to have no leader; else why the node must be left alone. */
  async #objection(member: AdminPeer, signal: AbortSignal): Promise<string | null> {
    const { predecessor, clock } = this.#options;
    const answer = await requestPeer(member, { path: '/status', signal }, await this.#access());
    const { data } = statusSchema.safeParse(answer.body);
    if (data?.clusterId !== predecessor.clusterId)
      return `it reports no status of the old cluster (HTTP status ${answer.status}): stop it by hand`;
    if (data.raft.leaderId !== null) this.#servingMs = clock.monotonicMs();
    if (clock.monotonicMs() - this.#servingMs >= servingMemoryMs) return null;
    return 'the old cluster has a leader and accepts writes. Unless this recovery is a rehearsal, that is split brain: stop the old nodes';
  }

  #access(): Promise<PeerAccess> {
    const nowMs = this.#options.clock.wallMs();
    if (this.#credentials === null || isRenewalDue(this.#credentials.madeMs, nowMs))
      this.#credentials = { madeMs: nowMs, access: this.#makeAccess(nowMs) };
    return this.#credentials.access;
  }

  async #makeAccess(nowMs: number): Promise<PeerAccess> {
    const credentials = await makeNodeCredentials({ ...this.#options.predecessor, nowMs });
    return peerAccess({ members: [] }, { identity: null, credentials });
  }
}

/**
 * The DNS lookup has no timeout, because it cannot be cancelled. If the name server was lost too,
 * abandoned lookups would pile up and delay those for live nodes.
 */
async function isListening({ host, adminPort: port }: AdminPeer): Promise<boolean> {
  const found = await lookup(host, { all: true }).catch(() => []);
  const answers = await Promise.all(
    found.map(({ address }) => dialPort({ host: address, port }, dialTimeoutMs)),
  );
  return answers.some(({ kind }) => kind === 'open');
}
