import { suspectsMax } from './status/suspect-statement.ts';

/** A stored program may have been corrected by then. */
const refusedMs = 3_600_000;
/** The server is killed within this time of the write. The next one uses the same ids again. */
const killMsMax = 30_000;

/**
 * Remembers the statements that made this node's read-only server write to its binlog, as a stored
 * program with `ANALYZE TABLE` does. Each such write costs a restart, so they are not run again.
 */
export class BinlogWriters {
  #writer: { readonly connectionId: number; readonly atMs: number } | null = null;
  /** The oldest comes first. */
  readonly #seenAtMs = new Map<string, number>();

  get isEmpty(): boolean {
    return this.#seenAtMs.size === 0;
  }

  /** The binlog names only the connection. Its session reports the statement when it ends. */
  wrote(connectionId: number, nowMs: number): void {
    this.#writer = { connectionId, atMs: nowMs };
  }

  /** Takes a statement that was cut off, and returns whether it is the one that wrote. */
  cutOff(digest: string, connectionId: number | null, nowMs: number): boolean {
    if (this.#writer?.connectionId !== connectionId) return false;
    if (nowMs - this.#writer.atMs > killMsMax) return false;
    this.#writer = null;
    const [oldest = ''] = this.#seenAtMs.set(digest, nowMs).keys();
    if (this.#seenAtMs.size > suspectsMax) this.#seenAtMs.delete(oldest);
    return true;
  }

  /** Returns the digests that are still refused, and forgets the others. */
  refused(nowMs: number): readonly string[] {
    for (const [digest, atMs] of this.#seenAtMs)
      if (nowMs - atMs >= refusedMs) this.#seenAtMs.delete(digest);
    return [...this.#seenAtMs.keys()];
  }

  /** False if the statement was not refused. */
  allow(digest: string): boolean {
    return this.#seenAtMs.delete(digest);
  }
}
