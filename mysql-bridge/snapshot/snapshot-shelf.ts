import type { SqlConnection } from '../server/sql-connection.ts';
import type { SnapshotOrigin } from './install-snapshot.ts';
import type { OnPiece, SnapshotCopy } from './snapshot-files.ts';
import type { NoteHead, SnapshotNote } from './snapshot-note.ts';

/** An order to copy the node's server. */
export interface CopyOrder {
  readonly head: NoteHead;
  readonly signal: AbortSignal;
  /** A connection to the server with all privileges, not open yet. */
  readonly connect: () => SqlConnection;
  /** Called when the server is copied. The copy counts if it answers: with `reachesAtMost`. */
  readonly vouch: () => Promise<number>;
}

/** Where the snapshots of a node lie, and how they get there. It decides nothing. */
export interface SnapshotShelf {
  /** Whole and durable, oldest first. */
  readonly held: readonly SnapshotNote[];
  /** Of another node, and here in part. */
  readonly begun: SnapshotNote | null;
  /** Forgets what people have removed. */
  refresh(): Promise<void>;
  /**
   * One copy or fetch at a time. Each replaces what is held at its index. Rejects with
   * MYSQL_PAGE_DAMAGED if the server has a damaged page.
   */
  copyServer(order: CopyOrder): Promise<void>;
  /** Goes on where it was, if this snapshot is the one that is begun. */
  fetch(
    copy: SnapshotCopy,
    order: { readonly signal: AbortSignal; readonly onPiece: OnPiece },
  ): Promise<void>;
  /** Reads a held snapshot. Rejects with RAFT_SNAPSHOT_DAMAGED if a file or a page is damaged. */
  verify(note: SnapshotNote, signal: AbortSignal): Promise<void>;
  dropBegun(): Promise<void>;
  /** Removes all others. */
  keep(indexes: readonly number[]): Promise<void>;
  copyOf(note: SnapshotNote): SnapshotCopy;
  /** What the server's present data began from; null: from the whole log. */
  origin(): Promise<SnapshotOrigin | null>;
  tableBytes(): Promise<number>;
  freeBytes(): Promise<number>;
  /** A text that outlives the process; null before the first. */
  readonly memory: string | null;
  remember(text: string): Promise<void>;
}
