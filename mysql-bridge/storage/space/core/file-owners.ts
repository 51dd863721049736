/** A file that MySQL deletes or empties when a statement, a transaction or a session ends. */
export interface TemporaryFile {
  /** The same in each inspection. */
  readonly key: string;
  /** `work` is a sort file or the like, or the new table of an ALTER TABLE. */
  readonly kind: 'temporary-tables' | 'binlog-cache' | 'work';
  readonly device: number;
  readonly bytes: number;
  /** Null if MySQL does not name the owner. */
  readonly connectionId: number | null;
}

export interface ServerThread {
  readonly connectionId: number;
  /** Null for appliers and the node's own sessions, which are never ended. */
  readonly user: string | null;
  readonly activity: 'idle' | 'statement' | 'alter' | 'commit';
  /** For how long it has been idle, or has run its statement. */
  readonly seconds: number;
  /** All that the thread has ever written to files; null if that was not read. */
  readonly writtenBytes: number | null;
}

interface Evidence {
  readonly bytes: number;
  /** For each thread that was busy whenever the file was seen: how much it may have written. */
  readonly shares: ReadonlyMap<number, number>;
}

/**
 * Finds the likeliest owners of the files for which MySQL names none: the thread whose writes have
 * kept pace with the file's growth. A statement that is merely old is never chosen.
 */
export class FileOwners {
  #evidence: ReadonlyMap<string, Evidence> = new Map();
  #written: ReadonlyMap<number, number | null> = new Map();

  /** Takes each inspection. At first sight, a file gets an owner only if no other thread fits. */
  assign(
    files: readonly TemporaryFile[],
    threads: readonly ServerThread[],
  ): readonly TemporaryFile[] {
    const busy = threads
      .filter(({ activity }) => activity === 'statement' || activity === 'alter')
      .toSorted((one, other) => other.seconds - one.seconds);
    const evidence = new Map<string, Evidence>();
    const assigned = files.map((file) => {
      if (file.kind !== 'work') return file;
      const next = this.#weigh(file, busy);
      if (next.shares.size > 0) evidence.set(file.key, next);
      return { ...file, connectionId: ownerOf(next, this.#evidence.get(file.key)) };
    });
    this.#evidence = evidence;
    this.#written = new Map(threads.map((one) => [one.connectionId, one.writtenBytes]));
    return assigned;
  }

  #weigh({ key, bytes }: TemporaryFile, busy: readonly ServerThread[]): Evidence {
    const before = this.#evidence.get(key);
    const growth = Math.max(0, bytes - (before?.bytes ?? 0));
    const shares = new Map<number, number>();
    for (const { activity, connectionId, writtenBytes } of busy) {
      const share = before === undefined ? 0 : before.shares.get(connectionId);
      if (share === undefined) continue;
      const written = (writtenBytes ?? 0) - (this.#written.get(connectionId) ?? 0);
      // Other threads write for an ALTER TABLE, so it gets what no statement accounts for.
      const presumed = activity === 'alter' ? growth / 2 : 0;
      shares.set(connectionId, share + Math.max(Math.min(written, growth), presumed));
    }
    return { bytes, shares };
  }
}

function ownerOf(now: Evidence, before: Evidence | undefined): number | null {
  const [best = null, second] = candidatesOf(now);
  if (before === undefined) return second === undefined ? best : null;
  // A statement may end between the reads of files and threads. Nobody inherits its file.
  const [former] = candidatesOf(before);
  return former === undefined || now.shares.has(former) ? best : null;
}

/** The likeliest comes first. */
function candidatesOf({ bytes, shares }: Evidence): readonly number[] {
  return [...shares]
    .filter(([, share]) => share >= bytes / 4)
    .toSorted(([, one], [, other]) => other - one)
    .map(([connectionId]) => connectionId);
}
