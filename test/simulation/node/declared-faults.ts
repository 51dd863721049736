import type { Random } from '../../../base/random.ts';
import { type FaultTable, strikeOf } from './fault-table.ts';
import type { Machine } from './machine.ts';
import type { SimCluster } from './sim-cluster.ts';

interface DeclaredFaultContext {
  readonly cluster: SimCluster;
  readonly machine: Machine;
  readonly random: Random;
  readonly forUs: number;
}

const faultsByKind: FaultTable<DeclaredFaultContext> = {
  scale: ({ cluster, random }) => cluster.orchestrator?.scale(random),
  'wrong-declaration': ({ cluster, machine, forUs }) =>
    cluster.orchestrator?.misdeclare(machine, forUs),
  'log-damaged': ({ cluster, machine }) => {
    if (cluster.mayRuin(machine)) damageLog(machine);
  },
  /** Only this machine can read its log for a while, so no node may discard anything. */
  'other-logs-unreadable': ({ cluster, machine, forUs }) => {
    const others = cluster.machines.filter((other) => other !== machine);
    if (!others.every(({ isWhole, disk }) => isWhole && disk.content.entries.length > 0)) return;
    for (const other of others) {
      other.isDamageShared = true;
      damageLog(other);
    }
    cluster.simulation.after(forUs, () => {
      for (const other of others) {
        other.isDamageShared = false;
        other.disk.content.damage.clear();
        other.node?.process.kill('its log is readable again');
      }
    });
  },
};

export const declaredFaultKinds: readonly string[] = Object.keys(faultsByKind);

/** Carries out a fault of declared members; false for any other fault. */
export function strikeDeclared(kind: string, context: DeclaredFaultContext): boolean {
  return strikeOf(faultsByKind, kind, context);
}

function damageLog({ node, disk }: Machine): void {
  node?.process.kill('its log is damaged');
  disk.damage(disk.content.lastIndex);
}
