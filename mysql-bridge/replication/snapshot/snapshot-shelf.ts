import type { Duplex, Readable } from 'node:stream';
import type { MySqlInstallation } from '../server/mysql-server.ts';
import type { DamagedPage } from '../server/page-check.ts';
import type { SqlConnection } from '../server/sql-connection.ts';
import type { CloneOffer } from './clone-protocol.ts';
import type { SetAsideData } from './core/snapshot-status.ts';
import type { SnapshotOrigin } from './install-snapshot.ts';
import type { LogStart } from './log-start.ts';
import type { OnPiece, SnapshotCopy } from './snapshot-files.ts';
import type { NoteHead, SnapshotNote } from './snapshot-note.ts';

export interface OwnSource {
  readonly kind: 'own';
  /** Returns a connection to the server with all privileges, not open yet. */
  readonly connect: () => SqlConnection;
}

export interface PeerSource {
  readonly kind: 'peer';
  readonly offer: CloneOffer;
  /** The MySQL of this node, which receives the clone. */
  readonly installation: MySqlInstallation;
  /** Sends what `client` writes to the donor's MySQL, and returns what that answers. */
  readonly openTunnel: (client: Duplex, signal: AbortSignal) => Promise<Readable>;
}

/** An order to copy a running server. */
export interface CopyOrder {
  readonly head: NoteHead;
  readonly source: OwnSource | PeerSource;
  readonly signal: AbortSignal;
  /** Called when the server is copied. The copy counts if this returns, with `reachesAtMost`. */
  readonly confirm: () => Promise<number>;
  /** Gets the bytes that the stage has handled so far. */
  readonly onProgress: (stage: 'copying' | 'verifying', bytes: number) => void;
}

/** The directory of this node's MySQL, as far as copies of data come and go there. */
export interface ServerFiles {
  /** A verified clone, which the next rebuild moves into place. */
  readonly incoming: SnapshotCopy | null;
  readonly setAside: SetAsideData | null;
  /** Notices what rebuilds and people have moved or removed. */
  refresh(): Promise<void>;
  /** Replaces `incoming`. Rejects with MYSQL_PAGE_DAMAGED if the clone has a damaged page. */
  receive(order: CopyOrder): Promise<void>;
  deleteIncoming(): Promise<void>;
  deleteSetAside(): Promise<void>;
  /** Only for a server that is condemned and stopped. */
  deleteData(): Promise<void>;
  /** What the server's present data began from; null: from the whole log. */
  origin(): Promise<SnapshotOrigin | null>;
  rootPassword(): Promise<string>;
  /** Reads one page of the running server. */
  isPageDamaged(page: DamagedPage): Promise<boolean>;
  tableBytes(): Promise<number>;
  freeBytes(): Promise<number>;
}

/** Where the snapshots of a node lie, and how they get there. It decides nothing. */
export interface SnapshotShelf {
  readonly server: ServerFiles;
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
  /** The free space for snapshots, and for the log. Each may have a disk of its own. */
  freeBytes(): Promise<{ readonly snapshots: number; readonly log: number }>;
  /** Durable, oldest first. */
  readonly starts: readonly LogStart[];
  /** See `withLogStart`. The start is durable when the promise settles. */
  addStart(start: LogStart, reachedIndex: number): Promise<void>;
  /** A text that outlives the process; null before the first. */
  readonly memory: string | null;
  remember(text: string): Promise<void>;
}
