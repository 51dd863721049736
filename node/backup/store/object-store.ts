import { codeOf, messageOf } from '../../../base/errors.ts';
import { BackupError } from '../errors.ts';

/** The storage of a backup. Each call rejects with BACKUP_INTERRUPTED if it cannot be reached. */
export interface ObjectStore {
  /** The path or URL, for messages. */
  readonly location: string;
  /** The names of an encrypted store's two key records, where they are damaged or missing. */
  readonly lostKeyRecords?: { readonly original: string | null; readonly duplicate: string | null };
  /** Why the store keeps its user waiting; null if it does not. */
  waitText?(): string | null;
  list(): Promise<readonly string[]>;
  /** Returns null if the object does not exist. */
  get(name: string): Promise<Uint8Array | null>;
  /** Writes atomically. The object is durable when the promise resolves. */
  put(name: string, bytes: Uint8Array): Promise<void>;
  /** Succeeds even if the object does not exist. */
  remove(name: string): Promise<void>;
  /**
   * The same store for one writer. A write that follows a passed `checkOwner` never replaces what
   * a later writer has written, however long it is delayed.
   */
  forWriter(checkOwner: OwnerCheck): Promise<ObjectStore>;
}

/** Rejects if the writer may no longer replace this object. */
export type OwnerCheck = (name: string) => Promise<void>;

/** Turns a failure of `act` into BACKUP_INTERRUPTED, with the message "cannot `what`". */
export async function atStore<Result>(
  what: string,
  act: () => Promise<Result>,
  reasonOf = (thrown: unknown): string | undefined => messageOf(thrown) || codeOf(thrown),
): Promise<Result> {
  try {
    return await act();
  } catch (cause) {
    if (cause instanceof BackupError) throw cause;
    throw new BackupError('BACKUP_INTERRUPTED', `cannot ${what}: ${reasonOf(cause)}`, cause);
  }
}

/** Calls `act` for all items, several at a time, to hide the latency of a remote store. */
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
