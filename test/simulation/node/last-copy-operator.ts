import { summarize } from '../../../node/cluster/status/cluster-summary.ts';
import type { SimCluster } from './sim-cluster.ts';

const visitUs = 2_000_000;

/**
 * Runs the command that `binraft status` names when no node has usable data. After a reset of
 * GTIDs, it also answers a replica that asks whose data to keep.
 */
export class LastCopyOperator {
  readonly #cluster: SimCluster;
  readonly #count: (what: string) => void;
  #hasLeftModel = false;

  constructor(cluster: SimCluster, count: (what: string) => void) {
    this.#cluster = cluster;
    this.#count = count;
  }

  /** The way back leads to a new cluster, or to rows that no checker expects. The run ends. */
  get hasLeftModel(): boolean {
    return this.#hasLeftModel;
  }

  attend(): void {
    void this.#visit();
    this.#choosePrimaryAfterReset();
    this.#cluster.simulation.after(visitUs, () => this.attend());
  }

  /**
   * A node that dies before it has recorded a reset of its GTIDs applies the log again, and stops
   * at a row that it has. Unless another replica gets past that row, the node asks for a choice.
   * So does a former primary that stops before its successor is verified.
   */
  #choosePrimaryAfterReset(): void {
    const { isHealed, lastCopy, machines, primary, simulation } = this.#cluster;
    const isAsked = (words: string): boolean =>
      machines.some(({ node }) => node?.bridge?.repairs.current.status.waitsFor?.startsWith(words));
    const isDue =
      (isAsked('it may hold data') && lastCopy.mayBeUnplaceable) || isAsked('it was the primary');
    if (!isDue || !isHealed || primary === null) return;
    this.#cluster.hasChosen = true;
    simulation.log('operator', `binraft repair --keep ${primary.id}`, 'important');
    primary.node?.adminPort?.keep(primary.id).catch((error: unknown) => {
      simulation.log('operator', String(error), 'important');
    });
  }

  async #visit(): Promise<void> {
    const { isHealed, lastCopy, machines, primary, simulation } = this.#cluster;
    const port = machines.find(
      ({ node }) => node?.adminPort?.isOpen && node.bridge?.repairs.current.status.marked,
    )?.node?.adminPort;
    if (primary !== null || !port) return;
    const { problems } = summarize(await port.clusterStatus(), 0);
    const command = problems.find(({ code }) => code === 'last-copy')?.command;
    if (command === undefined) return;
    simulation.log('operator', command, 'important');
    const [, id] = /^binraft repair --keep (\S+)/.exec(command) ?? [];
    const kept = machines.find((machine) => machine.id === id);
    if (kept !== undefined && lastCopy.isIntact(kept)) {
      this.#count('requests to keep marked data');
      await port.keepMarked(kept.id);
    } else if (isHealed && (kept !== undefined || lastCopy.mayBeUnplaceable)) {
      this.#count('runs that end in a rescue');
      this.#hasLeftModel = true;
    }
  }
}
