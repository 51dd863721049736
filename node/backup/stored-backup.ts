import type { BackupLayout } from './backup-layout.ts';
import type { BackupIdentity } from './manifests.ts';
import type { ObjectStore } from './store/object-store.ts';

/** An opened backup: its store, and what its manifests say. */
export interface StoredBackup extends BackupLayout {
  readonly store: ObjectStore;
  readonly identity: BackupIdentity;
  /** Damaged or missing objects whose content was found again in other objects. */
  readonly rebuilt: readonly string[];
  /** The backup has older segments, whose manifests were not read. */
  readonly isPartial?: boolean;
}
