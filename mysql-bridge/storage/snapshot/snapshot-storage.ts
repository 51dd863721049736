import type { Duplex, Readable } from 'node:stream';
import type { DamagedPage } from '../../formats/innodb/page-check.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import type { SnapshotOrigin } from '../../server/copy/install-snapshot.ts';
import type { OnChunk, SnapshotCopy } from '../../server/copy/snapshot-files.ts';
import type { ManifestHead, SnapshotManifest } from '../../server/copy/snapshot-manifest.ts';
import type { MySqlInstallation } from '../../server/mysql-server.ts';
import type { CloneOffer } from './clone-protocol.ts';
import type { SetAsideData } from './core/snapshot-status.ts';
import type { LogStart } from './log-start.ts';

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
  /** Sends what `client` writes to the donor's MySQL, and returns the stream of its responses. */
  readonly openTunnel: (client: Duplex, signal: AbortSignal) => Promise<Readable>;
}

/** The parameters for copying a running server. */
export interface CopyTask {
  readonly head: ManifestHead;
  readonly source: OwnSource | PeerSource;
  readonly signal: AbortSignal;
  /** Called after the copy. Returns `reachesAtMost`, or rejects if the copy must be discarded. */
  readonly confirm: () => Promise<number>;
  /** Gets the bytes that the stage has handled so far. */
  readonly onProgress: (stage: 'copying' | 'verifying', bytes: number) => void;
}

/** The operations on MySQL's directory that clones and rebuilds need. */
export interface ServerFiles {
  /** A verified clone, which the next rebuild moves into place. */
  readonly incoming: SnapshotCopy | null;
  readonly setAside: SetAsideData | null;
  /** Detects directories that a rebuild or an operator has moved or removed. */
  refresh(): Promise<void>;
  /** Replaces `incoming`. Rejects with MYSQL_PAGE_DAMAGED if the clone has a damaged page. */
  receive(task: CopyTask): Promise<void>;
  deleteIncoming(): Promise<void>;
  deleteSetAside(): Promise<void>;
  /** The server must be stopped and marked for rebuild. */
  deleteData(): Promise<void>;
  /** The snapshot from which the server's data was built; null for the whole log. */
  origin(): Promise<SnapshotOrigin | null>;
  rootPassword(): Promise<string>;
  /** Whether the running server's own files have the damage that was found in a copy. */
  isPageDamaged(page: DamagedPage): Promise<boolean>;
  tableBytes(): Promise<number>;
  /** The part of `tableBytes` that a clone copies. */
  clonedBytes(): Promise<number>;
  freeBytes(): Promise<number>;
}

/** The storage of a node's snapshots. It contains no policy. */
export interface SnapshotStorage {
  readonly server: ServerFiles;
  /** The complete and durable snapshots, oldest first. */
  readonly held: readonly SnapshotManifest[];
  /** A partly downloaded snapshot of another node. */
  readonly partial: SnapshotManifest | null;
  /** Forgets the snapshots that an operator has removed. */
  refresh(): Promise<void>;
  /**
   * Only one copy or fetch may run at a time. Each replaces any snapshot at the same index. Rejects
   * with MYSQL_PAGE_DAMAGED if the server has a damaged page.
   */
  copyServer(task: CopyTask): Promise<void>;
  /** Downloads a snapshot, or resumes its partial download. */
  fetch(
    copy: SnapshotCopy,
    task: { readonly signal: AbortSignal; readonly onChunk: OnChunk },
  ): Promise<void>;
  /** Reads a held snapshot. Rejects with RAFT_SNAPSHOT_DAMAGED if a file or a page is damaged. */
  verify(manifest: SnapshotManifest, signal: AbortSignal): Promise<void>;
  dropPartial(): Promise<void>;
  /** Removes all snapshots except for these. */
  keep(indexes: readonly number[]): Promise<void>;
  copyOf(manifest: SnapshotManifest): SnapshotCopy;
  /** The free space for snapshots, and for the log. Each may have a disk of its own. */
  freeBytes(): Promise<{ readonly snapshots: number; readonly log: number }>;
  /** The durable log starts, oldest first. */
  readonly starts: readonly LogStart[];
  /** See `withLogStart`. The start is durable when the promise settles. */
  addStart(start: LogStart, reachedIndex: number): Promise<void>;
  /** The saved state of `SnapshotMemory`; null if it was never saved. */
  readonly memory: string | null;
  remember(text: string): Promise<void>;
}
