import { type FaultTable, strikeOf } from './fault-table.ts';
import type { Machine } from './machine.ts';

interface DiskFaultContext {
  readonly machine: Machine;
  readonly nowUs: number;
  readonly forUs: number;
}

/** A hang sometimes outlasts the node's timeout for MySQL's disk. */
const hangUsMin = 4_000_000;

/** Faults of MySQL's disk only, while the Raft log still works (HAZARDS N7, R11). */
const faultsByKind: FaultTable<DiskFaultContext> = {
  'hang-mysqld-disk': ({ machine, nowUs, forUs }) =>
    machine.mysqld.hangDiskUntil(nowUs + hangUsMin + forUs),
};

export const diskFaultKinds: readonly string[] = Object.keys(faultsByKind);

/** Injects a fault of MySQL's disk. Returns false for any other kind. */
export function strikeServerDisk(kind: string, context: DiskFaultContext): boolean {
  return strikeOf(faultsByKind, kind, context);
}
