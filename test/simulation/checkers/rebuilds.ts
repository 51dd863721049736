import type { RoleState } from '../../../mysql-bridge/replication/role/core/role-types.ts';
import type { Simulation } from '../kernel/simulation.ts';

/** The faults that may give a server data that the log lacks, or stop its replication. */
export const rebuildCauses: readonly string[] = [
  'data-differs',
  'diverges-and-keeps-changing',
  'diverges-before-crash',
  'diverges-before-stop',
  'diverges-in-switchover',
  'entry-refused',
  'errant-gtid-everywhere',
  'errant-write',
  'false-alarm-everywhere',
  'gtid-reused-in-term',
  'page-damaged',
  'page-zeroed',
  'polite-shutdown',
  'redo-lost',
  'reset-and-replay',
  'reset-binlog',
  'reset-everywhere',
  'row-lost',
  'server-lacks',
  'shutdown-while-hung',
  'shutdown-while-stalled',
  'statement-diverges',
  'table-lost',
  'undo-zeroed',
  'unlogged-delete',
  'unlogged-write',
];

/**
 * A server may be rebuilt only after somebody has tampered with one. Crashes, pauses, partitions
 * and power failures alone never leave errant data (H26), and a needless rebuild costs hours of
 * copying. Nor may a replica meet a transaction that its data does not fit (G6), which a restart
 * would hide.
 */
export class RebuildChecker {
  readonly #simulation: Simulation;
  #wasTampered = false;
  #lackedMemory = false;
  #count = 0;

  constructor(simulation: Simulation) {
    this.#simulation = simulation;
  }

  get count(): number {
    return this.#count;
  }

  struck(fault: string): void {
    if (rebuildCauses.includes(fault)) this.#wasTampered = true;
    if (fault === 'applier-waits') this.#lackedMemory = true;
  }

  applierFailed(server: string, error: string): void {
    this.#simulation.check(
      this.#wasTampered || (this.#lackedMemory && error.includes('Out of memory')),
      'G6',
      () => `${server} cannot apply what the log holds although nobody tampered with it: ${error}`,
    );
  }

  changed(node: string, state: RoleState, reason: string): void {
    if (state.kind !== 'rebuilding' || reason.startsWith('its data is older than the log')) return;
    this.#count += 1;
    this.#simulation.check(
      this.#wasTampered,
      'G5',
      () => `${node} is ${state.kind} although nobody tampered with a server: ${reason}`,
    );
  }
}
