import { isIP } from 'node:net';
import { scaledDeadline } from '../../base/deadline.ts';
import type { HostResolver } from '../../base/host-resolver.ts';
import type { Logger } from '../../base/logger.ts';
import type { ClusterStatus, DnsFault } from '../cluster/status/node-status.ts';
import type { MemberConfig } from '../config/config-schema.ts';

const answerMsMax = scaledDeadline(3000);

export interface DnsWatchOptions {
  readonly members: readonly Pick<MemberConfig, 'host' | 'id'>[];
  /** The simulation has none. */
  readonly resolver: HostResolver | undefined;
  readonly logger: Logger;
}

/**
 * Resolves the host names of the other members at each poll. Open connections and last good
 * addresses would otherwise hide a failure of DNS until a node restarts.
 */
export class DnsWatch {
  readonly #options: DnsWatchOptions;
  readonly #faults = new Map<string, DnsFault>();

  constructor(options: DnsWatchOptions) {
    this.#options = options;
  }

  get faults(): readonly DnsFault[] {
    return [...this.#faults.values()];
  }

  /** Call this with the result of each poll. */
  check({ askedNode, nodes }: ClusterStatus): void {
    for (const { id, host } of this.#options.members) {
      const isPeer = id !== askedNode && nodes.some((node) => node.id === id);
      if (isPeer && isIP(host) === 0) void this.#checkPeer(id, host);
      else this.#faults.delete(id);
    }
  }

  async #checkPeer(peer: string, host: string): Promise<void> {
    const { resolver, logger } = this.#options;
    if (resolver === undefined) return;
    const { addresses, fault: reason } = await resolver.resolveWithin(host, answerMsMax);
    if (reason === null) {
      if (this.#faults.delete(peer)) logger.info('dns-recovered', { peer, host });
      return;
    }
    const fault = { peer, host, reason, lastAddress: addresses[0]?.address ?? null };
    if (!this.#faults.has(peer)) logger.warn('dns-failed', fault);
    this.#faults.set(peer, fault);
  }
}
