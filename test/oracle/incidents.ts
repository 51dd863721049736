import type { BinraftCluster } from '../support/binraft-cluster.ts';
import { type Find, repairKind, stopFind } from './finds.ts';

type LogLine = Readonly<Record<string, unknown>>;

export const retryKind = 'an applier is retried';
export const rejectionKind = 'the leader rejects a statement';

/** Stops, retries, repairs and rejections, from the nodes' logs, because `status` misses some. */
export class Incidents {
  readonly #cluster: BinraftCluster;
  readonly #linesRead = new Map<string, number>();

  constructor(cluster: BinraftCluster) {
    this.#cluster = cluster;
  }

  /** Returns the incidents since the last call. */
  take(): readonly Find[] {
    return this.#cluster.nodes.flatMap(({ id }) => {
      const lines = this.#cluster.logOf(id) as readonly LogLine[];
      const unread = lines.slice(this.#linesRead.get(id) ?? 0);
      this.#linesRead.set(id, lines.length);
      return unread.flatMap((line) => findOf(id, line) ?? []);
    });
  }
}

function findOf(node: string, { event, number, error, form, reason }: LogLine): Find | null {
  switch (event) {
    case 'applier-stands-still':
      return stopFind(Number(number), `${node}: ${error}`);
    case 'applier-retries':
      return {
        kind: `${retryKind} after error ${number}`,
        details: [`${node}: ${error}; ${form}`],
      };
    case 'statement-rejected':
      return { kind: rejectionKind, details: [`${node}: ${reason}`] };
    case 'reseed-wanted':
    case 'server-condemned':
      return { kind: repairKind, details: [`${node}: ${reason}`] };
    case 'rows-repaired':
      return { kind: repairKind, details: [`${node}: rows were replaced`] };
    default:
      return null;
  }
}
