import type { CheckReport } from '../compare/check-report.ts';
import { CompareError } from '../compare/compare-protocol.ts';
import type { ReplayBarrier } from '../snapshot/core/snapshot-trust.ts';
import type { VerificationParts } from './verification-parts.ts';
import type { Dispute, VerificationFinding } from './verification-status.ts';

const namesShownMax = 5;

/** Tells replicas to take a copy of the primary, and remembers where that did not help. */
export class ReseedOrders {
  readonly #parts: Pick<VerificationParts, 'copies' | 'nodes' | 'raft'>;
  /** Differences that a reseed did not remove, as `node name`. */
  readonly #incurable = new Set<string>();

  constructor(parts: VerificationParts) {
    this.#parts = parts;
  }

  /** The report without the differences that a reseed did not remove. */
  curable(report: CheckReport): CheckReport {
    return { ...report, differences: report.differences.filter((one) => !this.#isIncurable(one)) };
  }

  findings({ differences }: CheckReport): readonly VerificationFinding[] {
    return differences
      .filter((difference) => this.#isIncurable(difference))
      .map(({ name, odd }) => ({
        code: 'nodes-differ',
        text: `${name} differs on ${odd.join(', ')} even after a reseed from the primary`,
      }));
  }

  /** `entries` include whatever has caused the differences. Returns the replicas that obey. */
  async send(
    disputes: readonly Dispute[],
    round: {
      readonly replicas: readonly string[];
      readonly entries: ReplayBarrier;
      readonly after: number;
    },
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    const { copies, nodes, raft } = this.#parts;
    const { replicas, entries } = round;
    // If any replica has the primary's result, the log replays correctly. Otherwise the barrier
    // comes before the orders, so that no replica starts again from an older snapshot.
    if (disputes.some(({ odd }) => replicas.every((id) => odd.includes(id))))
      await copies.forbidReplay(entries);
    const obeying: string[] = [];
    for (const replica of nodes(signal).filter(({ id }) => replicas.includes(id))) {
      const own = disputes.filter(({ odd }) => odd.includes(replica.id));
      if (own.length === 0) continue;
      const names = own.map(({ name }) => name);
      const isExplained = own.every(({ ruling }) => ruling === 'explained');
      const what = isExplained
        ? 'a statement left it different from the primary'
        : 'it differs from the primary';
      const order = {
        primary: raft.status.id,
        reason: `${what} in ${names.slice(0, namesShownMax).join(', ')}`,
        // A difference that nothing explains may be of any age.
        after: isExplained ? Math.min(round.after, entries.first - 1) : 0,
        fromIndex: entries.last,
      };
      const fault = await faultOf(replica.ask('reseed', order));
      if (fault === null) obeying.push(replica.id);
      if (fault?.kind === 'never')
        for (const name of names) this.#incurable.add(`${replica.id} ${name}`);
    }
    return obeying;
  }

  #isIncurable({ name, odd }: Pick<Dispute, 'name' | 'odd'>): boolean {
    return odd.every((id) => this.#incurable.has(`${id} ${name}`));
  }
}

/** Null when the node has carried out the order. */
export async function faultOf(order: Promise<unknown>): Promise<CompareError | null> {
  try {
    await order;
    return null;
  } catch (thrown) {
    if (thrown instanceof CompareError) return thrown;
    throw thrown;
  }
}
