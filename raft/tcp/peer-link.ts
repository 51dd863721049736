import { after, type Clock } from '../../base/clock.ts';
import { dialPort } from '../../base/dial-port.ts';
import type { Logger } from '../../base/logger.ts';
import type { Random } from '../../base/random.ts';
import type { PortSign } from '../core/inputs.ts';
import type { Message } from '../core/messages.ts';
import type { NodeId } from '../core/types.ts';
import { foreignLog, type OriginGuard } from '../origin/origin-guard.ts';
import { DialPatience } from './dial-patience.ts';
import type { Hello, HelloAnswer } from './handshake.ts';
import type { TransportLimits } from './limits.ts';
import type { LinkSecurity } from './link-security.ts';
import { OutageWatch } from './outage-watch.ts';
import { OutboundStream } from './outbound-stream.ts';
import { type LinkFault, outdated } from './refusal-reason.ts';
import { SendQueue } from './send-queue.ts';
import { wireVersion } from './wire-codec.ts';

/** A member of the cluster and where it listens. */
export interface PeerAddress {
  readonly id: NodeId;
  readonly host: string;
  readonly port: number;
}

export interface PeerLinkOptions {
  readonly peer: PeerAddress;
  readonly hello: () => Hello;
  readonly security: LinkSecurity;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly limits: TransportLimits;
  readonly onState: (state: 'up' | 'down') => void;
  readonly onPort: (sign: PortSign) => void;
  readonly origins: Pick<OriginGuard, 'isForeign' | 'refusedBy'> | undefined;
  /** Called after each attempt, with the number of failures since the link was last up. */
  readonly mayDialAgain: (failedDials: number) => boolean;
  /** Called when the link stops reconnecting. */
  readonly onEnd: (link: PeerLink) => void;
}

/** The result of one connection attempt. `was-up` resets the backoff, and `unanswered` skips it. */
type DialOutcome = 'was-up' | 'failed' | 'unanswered';

/**
 * The port of a peer that was connected is tried this often while it refuses, for about an election
 * timeout. Raft acts on a refusal, and must know at once when it has ended.
 */
const recheckMs = 20;
const rechecksMax = 40;
const unanswered = 'its host does not answer';

/** Keeps a connection to one peer open, and reconnects with exponential backoff. */
export class PeerLink {
  readonly #options: PeerLinkOptions;
  readonly #closing = new AbortController();
  readonly #outages: OutageWatch;
  readonly #patience = new DialPatience();
  /** The next attempt follows without a pause. */
  #isDialDue = false;
  #wasRefused = false;
  #queue: SendQueue | null = null;
  /** The connection, from the moment at which it is dialled. */
  #stream: OutboundStream | null = null;
  /** Why this node has refused the peer's latest hello, if that was for its release. */
  #otherVersion: LinkFault | null = null;
  #lastRefusal: string | null = null;
  #lastFailure: string | null = null;
  #pause: AbortController | null = null;
  #running: Promise<void> | null = null;

  constructor(options: PeerLinkOptions) {
    const { host, port } = options.peer;
    this.#options = options;
    this.#outages = new OutageWatch({
      clock: options.clock,
      probe: (timeoutMs) => dialPort({ host, port }, timeoutMs),
      onOver: () => this.dialNow('the network is back, and a new connection is quicker'),
    });
  }

  get isConnected(): boolean {
    return this.#queue !== null;
  }

  /** Why the peer last refused this node, until it accepts. */
  get lastRefusal(): string | null {
    return this.#lastRefusal;
  }

  start(): void {
    this.#running ??= this.#run();
  }

  /** The message is dropped if the link is down or its queue is full. */
  send(message: Message): void {
    this.#queue?.push(message);
    if (!this.#closing.signal.aborted) this.#outages.sent();
  }

  /** A message of the peer has arrived, on the connection that the peer dialled. */
  heard(): void {
    this.#outages.heard();
  }

  /** Ends the connection, also one that is still in its handshake. */
  redial(reason: string): void {
    this.#stream?.close(reason);
  }

  /** Replaces the connection without a pause, instead of waiting for TCP to find it broken. */
  dialNow(reason: string): void {
    this.#isDialDue = true;
    this.redial(reason);
    this.#pause?.abort();
  }

  flush(): void {
    this.#queue?.flush();
  }

  /** This node has accepted a hello of the peer, so the backoff is skipped. */
  greeted(): void {
    this.#otherVersion = null;
    this.#pause?.abort();
  }

  /** Such a peer may still accept this node's hello, but must get no message. */
  refusedForVersion(fault: LinkFault): void {
    this.#otherVersion = fault;
    if (this.isConnected) this.redial(fault.detail);
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#pause?.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { reconnectMsMin, reconnectMsMax } = this.#options.limits;
    let pauseMs = reconnectMsMin;
    let failedDials = 0;
    let rechecksLeft = 0;
    while (!this.#closing.signal.aborted) {
      this.#isDialDue = false;
      this.#wasRefused = false;
      const outcome = await this.#dial();
      if (outcome === 'was-up') {
        rechecksLeft = rechecksMax;
        this.#patience.connectionEnded();
      }
      if (outcome === 'unanswered') continue;
      if (this.#wasRefused && rechecksLeft > 0) {
        rechecksLeft -= 1;
        await this.#backOff(recheckMs);
        continue;
      }
      failedDials = outcome === 'was-up' ? 0 : failedDials + 1;
      if (!this.#options.mayDialAgain(failedDials)) break;
      pauseMs = outcome === 'was-up' ? reconnectMsMin : Math.min(pauseMs * 2, reconnectMsMax);
      await this.#backOff(pauseMs);
    }
    this.#options.onEnd(this);
  }

  /** Runs one connection until it ends. */
  async #dial(): Promise<DialOutcome> {
    const { peer, security, hello, limits, clock } = this.#options;
    const { host, port } = peer;
    const dialledMs = clock.monotonicMs();
    const stream = new OutboundStream({
      host,
      port,
      security,
      hello: hello(),
      limits,
      clock,
      onDrain: () => this.#queue?.resume(),
      onPort: (sign) => {
        stopWaiting();
        if (sign !== 'closed') this.#patience.answered(clock.monotonicMs() - dialledMs);
        this.#onPort(sign);
      },
    });
    const stopWaiting = this.#limitWaitForHost(stream);
    this.#stream = stream;
    const stopListening = onAbort(this.#closing.signal, () => stream.close('closing'));
    const timeout = new AbortController();
    const tooLate = clock
      .delay(limits.handshakeTimeoutMs, { signal: timeout.signal })
      .then(() => `no answer for ${limits.handshakeTimeoutMs} ms`);
    try {
      const answer = await Promise.race([stream.answer, stream.ended, tooLate]);
      if (answer === unanswered) return 'unanswered';
      const { fault } = stream;
      if (fault !== null) this.#refuse(fault);
      else if (typeof answer === 'string') this.#report(answer);
      else if (this.#isAccepted(answer)) {
        await this.#carry(stream);
        return 'was-up';
      }
      return 'failed';
    } finally {
      this.#stream = null;
      timeout.abort();
      tooLate.catch(() => undefined);
      stopListening();
      stopWaiting();
      stream.close('done');
    }
  }

  #limitWaitForHost(stream: OutboundStream): () => void {
    const { waitMs } = this.#patience;
    if (waitMs === null) return () => undefined;
    return after(this.#options.clock, waitMs, () => {
      this.#patience.unanswered();
      stream.close(unanswered);
    });
  }

  #onPort(sign: PortSign): void {
    this.#wasRefused = sign === 'refused';
    if (sign === 'accepted') this.#outages.connected();
    this.#options.onPort(sign);
  }

  #isAccepted(answer: HelloAnswer): boolean {
    const { origins, peer } = this.#options;
    const refusal = answer.kind === 'refused' ? answer : this.#objection(answer.wireVersion);
    if (refusal === null) return true;
    if (refusal.reason === foreignLog.reason) origins?.refusedBy(peer.id);
    this.#refuse(refusal);
    return false;
  }

  /** Why a peer that has accepted this node's hello gets no message; null if it gets them. */
  #objection(peerVersion: number): LinkFault | null {
    const { origins, peer } = this.#options;
    if (peerVersion < wireVersion) return outdated(peer.id);
    return this.#otherVersion ?? (origins?.isForeign(peer.id) === true ? foreignLog : null);
  }

  /** The link is up until the stream ends. */
  async #carry(stream: OutboundStream): Promise<void> {
    const { peer, limits, logger, onState } = this.#options;
    this.#lastRefusal = null;
    this.#lastFailure = null;
    const queue = new SendQueue({
      limits,
      write: (frame) => stream.write(frame),
      onOversize: (bytes) => {
        logger.error('message-too-large', { peer: peer.id, bytes, bytesMax: limits.frameBytesMax });
      },
    });
    this.#queue = queue;
    logger.info('peer-up', { peer: peer.id });
    onState('up');
    const reason = await stream.ended;
    queue.close();
    this.#queue = null;
    logger.info('peer-down', { peer: peer.id, reason });
    onState('down');
  }

  #refuse({ reason, detail }: { readonly reason: string; readonly detail: string }): void {
    const refusal = `refused: ${reason}, ${detail}`;
    // Log a refusal only once, because it repeats until somebody changes a setting.
    if (refusal !== this.#lastRefusal) {
      this.#options.logger.error('peer-refused', { peer: this.#options.peer.id, reason, detail });
    }
    this.#lastRefusal = refusal;
  }

  #report(failure: string): void {
    if (failure !== this.#lastFailure && !this.#closing.signal.aborted) {
      this.#options.logger.info('peer-unreachable', { peer: this.#options.peer.id, failure });
    }
    this.#lastFailure = failure;
  }

  async #backOff(pauseMs: number): Promise<void> {
    if (this.#closing.signal.aborted || this.#isDialDue) return;
    const pause = new AbortController();
    this.#pause = pause;
    // The jitter keeps nodes that lost each other from reconnecting in step.
    const ms = this.#options.random.below(Math.ceil(pauseMs / 2), pauseMs + 1);
    await this.#options.clock.delay(ms, { signal: pause.signal }).catch(() => undefined);
    this.#pause = null;
  }
}

function onAbort(signal: AbortSignal, callback: () => void): () => void {
  signal.addEventListener('abort', callback, { once: true });
  return () => signal.removeEventListener('abort', callback);
}
