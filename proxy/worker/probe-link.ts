import type { SharedGate } from '../shared-gate.ts';
import type { SessionSocket } from './session-socket.ts';

// The two ends of a connection for term probes. A question is one byte. The answer is the voter's
// term and incarnation, as two doubles. The voter also sends one as its greeting.

/** The ALPN name of such a connection. */
export const probeProtocol = 'binraft-term-1';

const question = Uint8Array.of(0x3f);
const redialMsMin = 500;
const redialMsMax = 30_000;
/** A connection that owes an answer for this long is replaced. */
const silenceMsMax = 5000;

export function probeAnswer(voter: {
  readonly term: number;
  readonly incarnation: number;
}): Buffer {
  const answer = Buffer.allocUnsafe(16);
  answer.writeDoubleLE(voter.term, 0);
  answer.writeDoubleLE(voter.incarnation, 8);
  return answer;
}

/** The voter's end. It reads the term only after the question has arrived. */
export function answerProbes(socket: SessionSocket, gate: SharedGate): void {
  const destroy = (): void => void socket.destroy();
  const answer = (): void => {
    if (!socket.write(probeAnswer(gate.raftPosition))) destroy();
  };
  socket.on('data', answer);
  socket.on('end', destroy);
  socket.on('error', destroy);
  answer();
}

export interface ProbeLinkOptions {
  /** The only answer that counts. Any other one ends the connection. */
  readonly expected: Buffer;
  connect(): SessionSocket;
  onReady(link: ProbeLink): void;
  onAgreed(link: ProbeLink): void;
  onLost(link: ProbeLink): void;
}

/** The leader's end. */
export class ProbeLink {
  readonly #options: ProbeLinkOptions;
  #socket: SessionSocket | null = null;
  #awaited: 'greeting' | 'answer' | null = null;
  #silentSinceMs: number | null = null;
  #nextDialMs = Number.NEGATIVE_INFINITY;
  #redialMs = redialMsMin;

  constructor(options: ProbeLinkOptions) {
    this.#options = options;
  }

  /** Connects if that is due, and ends a connection that has fallen silent. */
  maintain(nowMs: number): void {
    if (this.#socket === null && nowMs >= this.#nextDialMs) this.#dial(nowMs);
    if (this.#awaited === null) return;
    this.#silentSinceMs ??= nowMs;
    if (nowMs - this.#silentSinceMs > silenceMsMax) this.#lose();
  }

  ask(): void {
    this.#awaited = 'answer';
    this.#socket?.write(question);
  }

  close(): void {
    const socket = this.#socket;
    this.#socket = null;
    this.#awaited = null;
    this.#silentSinceMs = null;
    socket?.destroy();
  }

  #dial(nowMs: number): void {
    this.#nextDialMs = nowMs + this.#redialMs;
    this.#redialMs = Math.min(2 * this.#redialMs, redialMsMax);
    const socket = this.#options.connect();
    this.#socket = socket;
    this.#awaited = 'greeting';
    const lose = (): void => {
      if (this.#socket === socket) this.#lose();
    };
    socket.on('data', (bytes) => {
      if (this.#socket === socket) this.#receive(bytes);
    });
    socket.on('error', lose);
    socket.on('close', lose);
  }

  /** An answer is one TLS record, so it arrives whole. */
  #receive(bytes: Uint8Array): void {
    const awaited = this.#awaited;
    if (awaited === null || !this.#options.expected.equals(bytes)) {
      this.#lose();
      return;
    }
    this.#awaited = null;
    this.#silentSinceMs = null;
    this.#redialMs = redialMsMin;
    if (awaited === 'greeting') this.#options.onReady(this);
    else this.#options.onAgreed(this);
  }

  #lose(): void {
    this.close();
    this.#options.onLost(this);
  }
}
