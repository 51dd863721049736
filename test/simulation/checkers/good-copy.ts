import { isUntrusted } from '../../../mysql-bridge/storage/snapshot/core/snapshot-trust.ts';
import { decodeMemory } from '../../../mysql-bridge/storage/snapshot/snapshot-memory.ts';
import { type DataFlaws, divergingPrefix } from '../node/data-flaws.ts';
import type { Machine } from '../node/machine.ts';
import type { SimCluster } from '../node/sim-cluster.ts';
import { contentOf } from '../node/sim-copy.ts';

/**
 * G11: when a repair marks a server for rebuild, its node must be able to build another, and no
 * data may be lost that the log cannot restore.
 */
export function checkGoodCopyRemains(cluster: SimCluster, victim: Machine): void {
  const { id, mysqld, snapshotDisk, disk } = victim;
  const check = (holds: boolean, what: string): void =>
    cluster.simulation.check(holds, 'G11', () => `${id} discards its server, ${what}`);
  const { suspicions } = decodeMemory(snapshotDisk.memory);
  const copies = snapshotDisk.copies.filter(
    (manifest) => !snapshotDisk.damaged.includes(manifest) && !isUntrusted(manifest, suspicions),
  );
  const { firstIndex } = disk.content;
  const others = cluster.machines.flatMap(({ mysqld: { flaws, mark, name, program } }) =>
    name === mysqld.name || program === null || mark.text !== null
      ? []
      : [{ flaws, engine: program.disk.engine }],
  );
  const hasCopy = firstIndex === 1 || copies.some(({ index }) => index >= firstIndex - 1);
  check(
    hasCopy || (snapshotDisk.isSmall && others.length >= 2),
    'and has nothing to build another from',
  );

  const remaining = [
    ...others,
    ...copies.slice(-1).flatMap((manifest) => contentOf(manifest) ?? []),
  ];
  check(
    mysqld.flaws.lacksRow || remaining.some(({ flaws }) => !flaws.lacksRow),
    'the last one with the row',
  );
  for (const { name } of mysqld.program?.disk.engine.tables ?? []) {
    const isKept = remaining.some(({ engine }) =>
      engine.tables.some((table) => table.name === name),
    );
    check(isKept || !cluster.refusedTables.has(name), `the last one with the table ${name}`);
    const isOriginal = ({ flaws }: { readonly flaws: DataFlaws }): boolean =>
      !flaws.diverged.includes(name);
    // A damaged server cannot be compared before it is replaced (docs/operating/repair.md).
    const mustStay =
      name.startsWith(divergingPrefix) && isOriginal(mysqld) && !mysqld.flaws.isDamaged;
    check(
      !mustStay || cluster.hasChosen || remaining.some(isOriginal),
      `the last one with the primary's result of ${name}`,
    );
  }
}
