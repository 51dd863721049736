import { precondition } from '../../../base/precondition.ts';
import type { CheckProgress, CheckReport } from '../compare/check-report.ts';
import { faultOf } from '../compare/compare-protocol.ts';
import type { LatePolicy } from '../compare/late-replicas.ts';
import type { ReplayBarrier } from '../repair/core/repair-types.ts';
import { mayReseed } from '../repair/core/verdict.ts';
import { type RowRepairResult, repairRows, rowTablesOf } from '../row-repair/repair-rows.ts';
import type { VerificationParts } from './verification-parts.ts';
import type { Dispute, VerificationFinding } from './verification-status.ts';

const namesShownMax = 5;
/** An account whose rows are equal this often, and which still differs, needs a reseed. */
const emptyRepairsMax = 3;

/** Repairs the rows of replicas or has them reseeded, and remembers where that did not help. */
export class ReseedRequests {
  readonly #parts: Pick<VerificationParts, 'clock' | 'copies' | 'logger' | 'nodes' | 'raft'>;
  /** Differences that a reseed did not remove, as `node name`. */
  readonly #incurable = new Set<string>();
  /** The repairs of accounts that have found no differing row since the last one that has. */
  #emptyRepairs = 0;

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

  /** Tries to settle the disputes about the differences in this report without a reseed. */
  async repairRows(
    disputes: readonly Dispute[],
    { differences }: CheckReport,
    round: {
      readonly replicas: readonly string[];
      readonly peers: readonly unknown[];
      readonly entries: ReplayBarrier;
      readonly late: LatePolicy;
      readonly signal: AbortSignal;
      onProgress(progress: CheckProgress): void;
    },
  ): Promise<RowRepairResult['kind']> {
    const { clock, logger, nodes, raft } = this.#parts;
    const { replicas, entries, signal, onProgress } = round;
    expectDecided(disputes);
    const rulingOf = (name: string): string | undefined =>
      disputes.find((dispute) => dispute.name === name)?.ruling;
    const disputed = differences.filter(({ name }) => rulingOf(name) !== undefined);
    const tables = rowTablesOf(disputed, (name) => rulingOf(name) === 'explained');
    if (tables === null) return 'needs-copy';
    await this.#forbidReplay(disputes, replicas, entries);
    const primary = raft.status.id;
    const differing = replicas.filter((id) => disputed.some(({ odd }) => odd.includes(id)));
    const result = await repairRows({
      clock,
      signal,
      onProgress,
      primary,
      tables,
      nodes: nodes(signal).filter(({ id }) => id === primary || replicas.includes(id)),
      serverCount: round.peers.length + 1,
      replicas: differing,
      late: {
        primary,
        // Rows that no statement explains need the vote of every server.
        mayLeaveOut: (id, phase) =>
          tables.every(({ isPrimaryRight }) => isPrimaryRight) &&
          !differing.includes(id) &&
          round.late.mayLeaveOut(id, phase),
      },
      isBackground: true,
    });
    if (result.kind !== 'repaired') logger.warn('rows-not-repaired', { reason: result.reason });
    else if (tables.some(({ accounts }) => accounts !== undefined)) {
      const isEmpty = result.repairs.every(({ rows }) => rows === 0);
      this.#emptyRepairs = isEmpty ? this.#emptyRepairs + 1 : 0;
      if (isEmpty && this.#emptyRepairs % emptyRepairsMax === 0) return 'needs-copy';
    }
    return result.kind;
  }

  /**
   * Requests the reseeds, and returns the replicas that accept. `entries` include the cause of the
   * differences.
   */
  async send(
    disputes: readonly Dispute[],
    round: {
      readonly replicas: readonly string[];
      readonly entries: ReplayBarrier;
      readonly after: number;
    },
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    const { nodes, raft } = this.#parts;
    const { replicas, entries } = round;
    expectDecided(disputes);
    await this.#forbidReplay(disputes, replicas, entries);
    const accepting: string[] = [];
    for (const replica of nodes(signal).filter(({ id }) => replicas.includes(id))) {
      const own = disputes.filter(({ odd }) => odd.includes(replica.id));
      if (own.length === 0) continue;
      const names = own.map(({ name }) => name);
      const isExplained = own.every(({ ruling }) => ruling === 'explained');
      const what = isExplained
        ? 'a statement left it different from the primary'
        : 'it differs from the primary';
      const request = {
        primary: raft.status.id,
        reason: `${what} in ${names.slice(0, namesShownMax).join(', ')}`,
        // A difference that nothing explains may be of any age.
        after: isExplained ? Math.min(round.after, entries.first - 1) : 0,
        fromIndex: entries.last,
      };
      const fault = await faultOf(replica.ask('reseed', request));
      if (fault === null) accepting.push(replica.id);
      if (fault?.kind === 'never')
        for (const name of names) this.#incurable.add(`${replica.id} ${name}`);
    }
    return accepting;
  }

  /**
   * If any replica has the primary's result, the log replays correctly. Otherwise the barrier comes
   * before any repair, so that no replica starts again from an older snapshot.
   */
  async #forbidReplay(
    disputes: readonly Dispute[],
    replicas: readonly string[],
    entries: ReplayBarrier,
  ): Promise<void> {
    if (disputes.some(({ odd }) => replicas.every((id) => odd.includes(id))))
      await this.#parts.copies.forbidReplay(entries);
  }

  #isIncurable({ name, odd }: Pick<Dispute, 'name' | 'odd'>): boolean {
    return odd.every((id) => this.#incurable.has(`${id} ${name}`));
  }
}

function expectDecided(disputes: readonly Dispute[]): void {
  precondition(mayReseed(disputes), 'the primary is right about every difference');
}
