import { codeOf, messageOf } from '../../base/errors.ts';
import { BackupError } from '../errors.ts';

/** Where an archive lies. Each call rejects with BACKUP_INTERRUPTED when that cannot be reached. */
export interface ObjectStore {
  /** For people: a path or a URL. */
  readonly place: string;
  /** The names of an encrypted store's two key records, where they are damaged or missing. */
  readonly lostKeyRecords?: { readonly original: string | null; readonly duplicate: string | null };
  list(): Promise<readonly string[]>;
  /** Null when there is none. */
  get(name: string): Promise<Uint8Array | null>;
  /** Whole or not at all, and durable when it settles. */
  put(name: string, bytes: Uint8Array): Promise<void>;
  /** One that is not there is no error. */
  remove(name: string): Promise<void>;
  /**
   * The same store for one writer. A write that follows a passed `checkOwner` never replaces what
   * a later writer has written, however long it is delayed.
   */
  forWriter(checkOwner: OwnerCheck): Promise<ObjectStore>;
}

/** Rejects if the writer may no longer replace this object. */
export type OwnerCheck = (name: string) => Promise<void>;

/** Says what failed where. */
export async function atStore<Result>(what: string, act: () => Promise<Result>): Promise<Result> {
  try {
    return await act();
  } catch (cause) {
    throw new BackupError(
      'BACKUP_INTERRUPTED',
      `cannot ${what}: ${messageOf(cause) || codeOf(cause)}`,
      cause,
    );
  }
}

/** Calls `act` for all, a few at a time: a store far away answers slowly, and many at once. */
export async function severalAtOnce<Item, Result>(
  items: readonly Item[],
  act: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const width = 16;
  const results: Result[] = [];
  for (let at = 0; at < items.length; at += width)
    results.push(...(await Promise.all(items.slice(at, at + width).map(act))));
  return results;
}
