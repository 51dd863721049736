import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import type { dialPort } from '../../base/dial-port.ts';
import type { RaftStatus } from '../../raft/raft-api.ts';
import type { ForwardingFault } from '../cluster/status/node-status.ts';
import type { MemberConfig } from '../config/config-schema.ts';

const dialTimeoutMs = scaledDeadline(1500);
/**
 * A firewall can accept a connection and drop its data. A forwarding port closes a connection that
 * does not begin with TLS, which shows that this byte has arrived.
 */
const probe = Uint8Array.of(0);
const retryMs = 500;
/** Fewer failures in a row can be lost packets, or a stall of this node. */
const failuresMin = 3;

type Path = Omit<ForwardingFault, 'reason'> & { readonly host: string };

export interface ForwardingWatchOptions {
  readonly members: readonly MemberConfig[];
  readonly peers: () => RaftStatus['peers'];
  readonly dial: typeof dialPort;
  readonly onChange: () => void;
  readonly clock: Clock;
}

/**
 * Tests the ports to which this node forwards sessions, now or after a failover. A firewall can
 * block them while Raft and the admin port work. A member that Raft does not reach either is left
 * out, because that is a problem of its own.
 */
export class ForwardingWatch {
  readonly #options: ForwardingWatchOptions;
  /** The paths that are being tested. The fault is null until it is certain. */
  readonly #tests = new Map<string, ForwardingFault | null>();
  #isClosed = false;

  constructor(options: ForwardingWatchOptions) {
    this.#options = options;
  }

  get faults(): readonly ForwardingFault[] {
    return [...this.#tests.values()].filter((fault) => fault !== null);
  }

  /** Call this at each poll. */
  check(): void {
    for (const member of this.#options.members) {
      const { id: peer, host } = member;
      void this.#test({ peer, host, sessions: 'read-write', port: member.forwardReadWritePort });
      void this.#test({ peer, host, sessions: 'read-only', port: member.forwardReadOnlyPort });
    }
  }

  close(): void {
    this.#isClosed = true;
  }

  /** Dials until the path works, so that a repair is noticed at once. */
  async #test({ host, ...path }: Path): Promise<void> {
    const { clock, dial, onChange } = this.#options;
    const key = `${path.peer} ${path.sessions}`;
    if (this.#tests.has(key)) return;
    this.#tests.set(key, null);
    let failures = 0;
    while (this.#isWatched(path.peer)) {
      const { kind, reason } = await dial({ host, port: path.port }, dialTimeoutMs, probe);
      if (kind === 'open' || !this.#isWatched(path.peer)) break;
      failures += 1;
      if (failures >= failuresMin) this.#tests.set(key, { ...path, reason });
      if (failures === failuresMin) onChange();
      await clock.delay(retryMs);
    }
    this.#tests.delete(key);
    if (failures >= failuresMin) onChange();
  }

  #isWatched(id: string): boolean {
    const peer = this.#options.peers().find((one) => one.id === id);
    return !this.#isClosed && peer?.isConnected === true && peer.kind !== 'witness';
  }
}
