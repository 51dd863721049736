import type { Clock } from '../../base/clock.ts';
import { CompareError } from '../../mysql-bridge/consistency/repair/compare-error.ts';
import { findReadReplicas } from '../../node/cluster/read-replicas.ts';
import { fetchCluster } from '../client/admin-client.ts';
import { findLogNodes, type LogNode } from './cluster-log.ts';

export interface ChecksumShell {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  findPrimary(): Promise<LogNode | undefined>;
  /** Whether replicas are left out. */
  readonly isPrimaryOnly: boolean;
}

/** A replica is avoided for `avoidMs` after `faultsMax` consecutive failures. */
const avoidMs = 10 * 60_000;
const faultsMax = 3;

/** Chooses the node that computes checksums: a healthy replica, or else the primary. */
export class ChecksumSource {
  readonly #shell: ChecksumShell;
  /** Until when each replica is left out. */
  readonly #avoided = new Map<string, number>();
  #replica: string | null = null;
  #faults = 0;

  constructor(shell: ChecksumShell) {
    this.#shell = shell;
  }

  /** Whether the last choice was a replica. */
  get isReplica(): boolean {
    return this.#replica !== null;
  }

  /** Rejects with CompareError. */
  async choose(): Promise<LogNode> {
    this.#replica = null;
    const primary = await this.#shell.findPrimary().catch(() => undefined);
    if (primary === undefined) throw new CompareError('moment', 'no node is the primary');
    const replica = this.#shell.isPrimaryOnly ? undefined : await this.#findReplica(primary);
    this.#replica = replica?.id ?? null;
    return replica ?? primary;
  }

  succeeded(): void {
    this.#faults = 0;
  }

  /**
   * Version 0.2.0 always refuses on a replica (`never`). `busy` does not count against the replica,
   * because another comparison occupies all nodes.
   */
  failed({ kind }: CompareError): void {
    if (this.#replica === null || kind === 'busy') return;
    this.#faults += 1;
    if (kind !== 'never' && this.#faults < faultsMax) return;
    this.#avoided.set(this.#replica, this.#shell.clock.monotonicMs() + avoidMs);
    this.#faults = 0;
  }

  async #findReplica({ address }: LogNode): Promise<LogNode | undefined> {
    const { clock, signal } = this.#shell;
    const [best] = await findReadReplicas({
      status: () => fetchCluster(address).catch(() => null),
      isWanted: (id) => (this.#avoided.get(id) ?? -Infinity) <= clock.monotonicMs(),
      clock,
      signal,
    });
    if (best === undefined) return undefined;
    const nodes = await findLogNodes(new Map([['', address]])).catch(() => []);
    return nodes.find(({ id }) => id === best.node);
  }
}
