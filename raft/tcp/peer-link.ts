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
import { IntroductionGate } from './introduction-gate.ts';
import type { TransportLimits } from './limits.ts';
import type { Channel, LinkSecurity } from './link-security.ts';
import { OutageWatch } from './outage-watch.ts';
import { OutboundStream } from './outbound-stream.ts';
import { SendQueue } from './send-queue.ts';
import { plainWireVersion } from './wire-codec.ts';

/** A member of the cluster and where it listens. */
export interface PeerAddress {
  readonly id: NodeId;
  readonly host: string;
  readonly port: number;
}

export interface PeerLinkOptions {
  readonly peer: PeerAddress;
  readonly hello: () => Hello;
  /** Null: without TLS. */
  readonly security: LinkSecurity | null;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly limits: TransportLimits;
  readonly onState: (state: 'up' | 'down') => void;
  readonly onPort: (sign: PortSign) => void;
  readonly origins: Pick<OriginGuard, 'isForeign' | 'isInDoubt' | 'refusedBy'> | undefined;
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
  #channel: Channel['kind'] | null = null;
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

  /** Null while the link is down. */
  get channel(): Channel['kind'] | null {
    return this.#channel;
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
    if (this.#isOutdated()) this.#stream?.close('nodes accept only TLS');
    else this.#queue?.push(message);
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
    this.nudge();
  }

  flush(): void {
    this.#queue?.flush();
  }

  /** Whether the link is plaintext although that is no longer allowed. */
  #isOutdated(): boolean {
    const { security } = this.#options;
    return this.#channel === 'plain' && security !== null && security.plainLinks.rule !== 'allowed';
  }

  /** Skips the backoff, because the peer has just connected to this node. */
  nudge(): void {
    this.#pause?.abort();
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

  async #dial(): Promise<DialOutcome> {
    const { security } = this.#options;
    const outcome = await this.#call(security);
    if (outcome !== 'no-tls') return outcome;
    return (await this.#call(null)) === 'was-up' ? 'was-up' : 'failed';
  }

  /**
   * Runs one connection until it ends. Version 0.1.0a has no TLS, so `no-tls` asks for another
   * attempt in plaintext.
   */
  async #call(security: LinkSecurity | null): Promise<DialOutcome | 'no-tls'> {
    const { peer, hello, limits, clock } = this.#options;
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
      if (fault !== null) {
        if (security?.plainLinks.rule === 'allowed') return 'no-tls';
        this.#refuse(fault.reason, fault.detail);
      } else if (typeof answer === 'string') this.#report(answer);
      else if (this.#isAccepted(answer)) {
        if (answer.plainLinks !== null) security?.plainLinks.receive(answer.plainLinks);
        this.#channel = security === null ? 'plain' : 'tls';
        await this.#carry(stream, answer.wireVersion);
        return 'was-up';
      }
      return 'failed';
    } finally {
      this.#channel = null;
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

  /** Version 0.5.0 and earlier accept a node with any log, and must get no message from it. */
  #isAccepted(answer: HelloAnswer): answer is Extract<HelloAnswer, { kind: 'accepted' }> {
    const { origins, peer } = this.#options;
    if (answer.kind === 'accepted' && origins?.isForeign(peer.id) !== true) return true;
    if (answer.kind === 'accepted' && origins?.isInDoubt(peer.id) === true) return false;
    const { reason, detail } = answer.kind === 'refused' ? answer : foreignLog;
    if (reason === foreignLog.reason) origins?.refusedBy(peer.id);
    this.#refuse(reason, detail);
    return false;
  }

  /** The link is up until the stream ends. */
  async #carry(stream: OutboundStream, wireVersion: number): Promise<void> {
    const { peer, limits, logger, onState, security } = this.#options;
    this.#lastRefusal = null;
    this.#lastFailure = null;
    const queue = new SendQueue({
      limits,
      wireVersion,
      // Version 0.1.0a is sent no introduction.
      gate: security !== null && wireVersion > plainWireVersion ? new IntroductionGate() : null,
      write: (frame) => stream.write(frame),
      onOversize: (bytes) => {
        logger.error('message-too-large', { peer: peer.id, bytes, bytesMax: limits.frameBytesMax });
      },
    });
    this.#queue = queue;
    logger.info('peer-up', { peer: peer.id, wireVersion, isSecured: this.#channel === 'tls' });
    onState('up');
    const reason = await stream.ended;
    queue.close();
    this.#queue = null;
    logger.info('peer-down', { peer: peer.id, reason });
    onState('down');
  }

  #refuse(reason: string, detail: string): void {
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
