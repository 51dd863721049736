import type {
  CheckDifference,
  CheckReport,
  RepairedNode,
  RequestedRebuild,
} from '../compare/check-report.ts';
import { type ComparedNode, faultOf } from '../compare/compare-protocol.ts';
import {
  type RowRepairOptions,
  type RowRepairResult,
  repairRows,
  rowTablesOf,
} from './repair-rows.ts';

type Options = Omit<RowRepairOptions, 'replicas' | 'tables'>;

const keptText =
  'it may hold the only right copy, as a former primary does; choose the data to keep with `binraft repair`';

/** Repairs replicas one at a time: by rows where that is enough, and otherwise by a copy. */
export class ReplicaRepairs {
  readonly #options: Options;
  readonly #repairs: RepairedNode[] = [];
  readonly #rebuilds: RequestedRebuild[] = [];

  /** With `options.primary`, that node is right. Otherwise most servers must agree with it. */
  constructor(options: Options) {
    this.#options = options;
  }

  get report(): Pick<CheckReport, 'rebuilds' | 'repairs'> {
    return {
      rebuilds: this.#rebuilds,
      ...(this.#repairs.length > 0 && { repairs: this.#repairs }),
    };
  }

  /** Leaves a replica as it is. */
  spare(node: string, refusal: string): void {
    this.#rebuilds.push({ node, refusal });
  }

  /**
   * `differences` is empty for a replica that could not be compared. `requestCopy` returns null if
   * it has sent no request.
   */
  async repair(
    node: string,
    differences: readonly CheckDifference[],
    requestCopy: () => Promise<unknown> | null,
  ): Promise<void> {
    const options = this.#options;
    const tables = rowTablesOf(differences, () => options.primary !== undefined);
    const result = tables && (await this.#repairRows(node, tables, differences));
    if (result?.kind === 'repaired') this.#repairs.push(...result.repairs);
    else if (result?.kind === 'kept') this.#rebuilds.push({ node, refusal: result.reason });
    else {
      const request = requestCopy();
      if (request === null) return;
      const refusal = (await faultOf(request))?.message ?? null;
      this.#rebuilds.push({ node, refusal, ...(result && { copyReason: result.reason }) });
    }
  }

  /**
   * The replica first learns that it differs, so that it does not take over with its old rows. If
   * the repair is broken off, it keeps that knowledge, and the primary compares the tables again.
   */
  async #repairRows(
    node: string,
    tables: RowRepairOptions['tables'],
    differences: readonly CheckDifference[],
  ): Promise<RowRepairResult> {
    const names = differences.map(({ name }) => name);
    const replica = this.#options.nodes.find(({ id }) => id === node);
    if (replica) await faultOf(replica.ask('differs', { add: names, remove: [] }));
    const result = await repairRows({ ...this.#options, replicas: [node], tables });
    if (replica && result.kind !== 'kept')
      await faultOf(replica.ask('differs', { add: [], remove: names }));
    return result;
  }
}

/** Repairs the followers that differ from the primary and from most nodes, but not the `kept`. */
export async function repairOutvoted(
  differences: readonly CheckDifference[],
  options: Omit<Options, 'primary' | 'serverCount'> & { readonly kept: ReadonlySet<string> },
): Promise<ReplicaRepairs['report']> {
  const repairs = new ReplicaRepairs({ ...options, serverCount: options.nodes.length });
  const outvoted = differences.filter(({ verdict }) => verdict === 'followers-odd');
  // One rebuild at a time. The node knows whether it has done so before, and waits for its turn.
  const rebuild = (node: ComparedNode, names: readonly string[]): Promise<unknown> | null =>
    repairs.report.rebuilds.some(({ refusal }) => refusal === null)
      ? null
      : node.ask('rebuild', { names });
  for (const node of options.nodes) {
    const own = outvoted.filter(({ odd }) => odd.includes(node.id));
    const names = own.map(({ name }) => name);
    // The log, or another replica, may give a computed index the same entries again. So the
    // primary's verification takes over, which reseeds.
    const requestCopy = (): Promise<unknown> | null =>
      own.some(({ index }) => index?.isComputed)
        ? node.ask('differs', { add: names, remove: [], isUnexplained: true })
        : rebuild(node, names);
    if (own.length === 0) continue;
    if (options.kept.has(node.id)) repairs.spare(node.id, keptText);
    else await repairs.repair(node.id, own, requestCopy);
  }
  return repairs.report;
}
