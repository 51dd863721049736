import { type FaultTable, strikeOf } from './fault-table.ts';
import type { Machine } from './machine.ts';
import { type Ailments, crashIn } from './server-ailments.ts';
import type { SimCluster } from './sim-cluster.ts';

interface DamageContext {
  readonly cluster: SimCluster;
  readonly machine: Machine;
}

const watchUs = 500_000;
const clientCrash = crashIn('SELECT * FROM archive', 99);

/** The files of one server are damaged, so it must be rebuilt. */
const damages: FaultTable<DamageContext> = {
  'redo-lost': (context) => {
    if (damage(context, 'redo-lost')) context.machine.mysqld.process?.kill('SIGKILL');
  },
  'table-lost': (context) => void damage(context, 'table-lost'),
  'page-zeroed': (context) => crashUntilRebuilt(context, 'page-zeroed'),
  'undo-zeroed': (context) => crashUntilRebuilt(context, 'undo-zeroed'),
};

/** These look like damage until the heal, and must cause no rebuild. */
const falseAlarms: FaultTable<DamageContext> = {
  'wrong-option': (context) => preventStart(context, 'wrong-option'),
  'memory-short': (context) => preventStart(context, 'memory-short'),
  'host-broken': (context) => preventStart(context, 'host-broken'),
  'deadly-query': ({ cluster, machine }) =>
    untilHealed(cluster, () => isServing(machine) && machine.mysqld.fail(clientCrash)),
  'deadly-transaction': ({ cluster }) =>
    untilHealed(cluster, () => {
      for (const { node, mysqld } of cluster.machines)
        if (node?.bridge?.state.kind === 'replica') mysqld.fail(crashIn(null, 12));
    }),
  'table-lost-everywhere': ({ cluster }) => {
    const setAll = (files: Ailments['files']): void => {
      for (const { mysqld } of cluster.machines) mysqld.ailments.files = files;
    };
    untilHealed(
      cluster,
      () => setAll('table-lost'),
      () => setAll(null),
    );
  },
};

export const damageKinds: readonly string[] = Object.keys(damages);
export const damageFaultKinds: readonly string[] = [...damageKinds, ...Object.keys(falseAlarms)];

export function strikeDamage(kind: string, context: DamageContext): boolean {
  return strikeOf(damages, kind, context) || strikeOf(falseAlarms, kind, context);
}

/** Two other servers stay intact, which a node with a small disk needs. */
function damage({ cluster, machine }: DamageContext, files: Ailments['files']): boolean {
  const intact = cluster.machines.filter(
    (one) =>
      one.mysqld.ailments.files === null &&
      isServing(one) &&
      !one.node?.bridge?.status.mayBeDamaged,
  );
  if (intact.length < 3 || !intact.includes(machine)) return false;
  machine.mysqld.ailments.files = files;
  return true;
}

/** A client reads the page now and then. InnoDB's purge reads the undo log at once. */
function crashUntilRebuilt(context: DamageContext, files: 'page-zeroed' | 'undo-zeroed'): void {
  const { cluster, machine } = context;
  const [exit, everyUs] =
    files === 'page-zeroed' ? [clientCrash, 20_000_000] : [crashIn(null, 0), watchUs];
  const crash = (): void => {
    if (machine.mysqld.ailments.files !== files) return;
    if (isServing(machine)) machine.mysqld.fail(exit);
    cluster.simulation.after(everyUs, crash);
  };
  if (damage(context, files)) crash();
}

/** A node reads its options when it starts. */
function preventStart({ cluster, machine }: DamageContext, fault: Ailments['host']): void {
  const restartWith = (host: Ailments['host']): void => {
    machine.mysqld.ailments.host = host;
    machine.mysqld.process?.kill('SIGKILL');
    if (fault === 'wrong-option') machine.node?.process.kill('SIGKILL');
  };
  if (machine.mysqld.ailments.host !== null) return;
  restartWith(fault);
  untilHealed(
    cluster,
    () => undefined,
    () => restartWith(null),
  );
}

function untilHealed(cluster: SimCluster, act: () => unknown, undo?: () => void): void {
  if (cluster.isHealed) {
    undo?.();
    return;
  }
  act();
  cluster.simulation.after(watchUs, () => untilHealed(cluster, act, undo));
}

function isServing({ node }: Machine): boolean {
  return ['primary', 'replica'].includes(node?.bridge?.state.kind ?? '');
}
