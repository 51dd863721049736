import { expect } from 'vitest';
import { codeOf } from '../../../base/errors.ts';
import { backUpSnapshot } from '../../../node/backup/backup-snapshot.ts';
import { BackupWriter } from '../../../node/backup/backup-writer.ts';
import { identityName, openBackup } from '../../../node/backup/open-backup.ts';
import type { ObjectStore } from '../../../node/backup/store/object-store.ts';
import { verifyStoredBackup } from '../../../node/backup/verify.ts';
import { memoryStore, type Objects } from './memory-store.ts';
import { entries, snapshotAt } from './numbered-log.ts';

// A writer stalls before one of its requests, a successor takes over, and the request goes on.

/** Is awaited before each request of the writer that stalls. */
export type Gate = () => Promise<void>;

/** Opens the same store, initially empty, each time it is called. */
export type StoreOpener = (gate?: Gate) => ObjectStore | Promise<ObjectStore>;

function gated<Args extends unknown[], Result>(
  request: (...args: Args) => Promise<Result>,
  gate: Gate | undefined,
): (...args: Args) => Promise<Result> {
  return async (...args) => {
    await gate?.();
    return await request(...args);
  };
}

export function gatedStore(store: ObjectStore, gate: Gate | undefined): ObjectStore {
  return {
    ...store,
    list: gated(store.list, gate),
    // A stall before any other read has the same effect as one before the next request.
    get: (name) => gated(store.get, name === identityName ? gate : undefined)(name),
    put: gated(store.put, gate),
    remove: gated(store.remove, gate),
    forWriter: gated(async (check) => gatedStore(await store.forWriter(check), gate), gate),
  };
}

/** A bucket in memory, in which each step of a conditional write can stall. */
export function newBucket(): StoreOpener {
  const objects: Objects = new Map();
  return (gate) => {
    const store = memoryStore(objects, (requests) => ({
      ...requests,
      versionOf: gated(requests.versionOf, gate),
      putIf: gated(requests.putIf, gate),
    }));
    return gatedStore(store, gate);
  };
}

/** 0 opens the backup, another log index is saved, and a snapshot is copied and continued from. */
type Step = number | { readonly skipToSnapshot: number };
const formerSteps: readonly Step[] = [1, 2, 0, 4, 5, 7, { skipToSnapshot: 9 }, 11];
export const successorPlans: readonly (readonly Step[])[] = [
  [3, 6, 8, 10, 13, 20],
  [{ skipToSnapshot: 12 }, 14, 20],
];

class Backup {
  /** The newest log index that a settled `save` has covered. */
  saved = 0;
  readonly #open: () => Promise<BackupWriter>;
  #writer: BackupWriter | null = null;

  constructor(store: ObjectStore, segmentBytes: number) {
    this.#open = () => BackupWriter.open({ store, clusterId: 'shop', segmentBytes });
  }

  /** False if it ends early, because another writer has taken over. */
  async run(steps: readonly Step[]): Promise<boolean> {
    try {
      for (const step of steps) await this.#take(step);
      return true;
    } catch (thrown) {
      if (['BACKUP_FOREIGN', 'BACKUP_INTERRUPTED'].includes(codeOf(thrown) ?? '')) return false;
      throw thrown;
    }
  }

  async #take(step: Step): Promise<void> {
    if (step === 0 || this.#writer === null) this.#writer = await this.#open();
    const writer = this.#writer;
    if (typeof step === 'number') {
      for (const entry of entries.slice(writer.ledger.index, step)) await writer.add(entry);
      if (step > 0) await writer.save(10_000 * step);
      if (step > 0) this.saved = writer.ledger.index;
      return;
    }
    if (step.skipToSnapshot <= writer.ledger.index) return;
    const copy = snapshotAt(step.skipToSnapshot);
    const stored = await backUpSnapshot(writer.backup.store, copy, () => undefined);
    await writer.updateIdentity(({ snapshots }) => ({ snapshots: [...snapshots, stored] }));
    await writer.sweep();
    await writer.skipToSnapshot(copy.manifest);
  }
}

/** A writer stalls until its successor has done the first `successorSteps` steps of `plan`. */
interface Schedule {
  readonly plan: readonly Step[];
  readonly successorSteps: number;
}

/** Stalls a writer before each of its requests in turn, each time in a new store. */
export async function checkEveryStall(
  newStore: (stallAt: number) => StoreOpener,
  schedule: Schedule,
): Promise<void> {
  let stallAt = 0;
  while (await checkStall(newStore(stallAt), { ...schedule, stallAt })) stallAt += 1;
  expect(stallAt).toBeGreaterThan(50);
}

/** False if the writer has no request with the number `stallAt`. */
async function checkStall(
  open: StoreOpener,
  order: Schedule & { readonly stallAt: number },
): Promise<boolean> {
  const { stallAt, plan, successorSteps } = order;
  const [stalled, released] = [Promise.withResolvers<'stalled'>(), Promise.withResolvers<void>()];
  let requests = 0;
  let isOpen = false;
  const former = new Backup(
    await open(async () => {
      requests += Number(isOpen);
      if (requests <= stallAt) return;
      stalled.resolve('stalled');
      await released.promise;
    }),
    600,
  );
  isOpen = true;
  const running = former.run([0, ...formerSteps]);
  if ((await Promise.race([running, stalled.promise])) !== 'stalled') return false;
  const store = await open();
  const successor = new Backup(store, 1500);
  expect(await successor.run([0, ...plan.slice(0, successorSteps)])).toBe(true);
  const savedBefore = successor.saved;
  released.resolve();
  await running;
  // A writer that stalled before it opened the backup becomes the successor itself.
  const isFinished = await successor.run(plan.slice(successorSteps));

  const report = await verifyStoredBackup(await openBackup(store), () => undefined);
  const label = JSON.stringify(order);
  expect(report, label).toMatchObject({ faults: [], damagedSnapshots: [], rebuilt: [] });
  expect(report.restorableTo, label).toBeGreaterThanOrEqual(isFinished ? 20 : savedBefore);
  return true;
}
