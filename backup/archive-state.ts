import type { ArchivePlan } from './archive-plan.ts';
import type { ArchiveIdentity } from './piece-record.ts';
import type { ObjectStore } from './store/object-store.ts';

/** An opened backup: its store, and what its manifests say. */
export interface Archive extends ArchivePlan {
  readonly store: ObjectStore;
  readonly identity: ArchiveIdentity;
  /** Damaged or missing objects whose content was found again in other objects. */
  readonly rebuilt: readonly string[];
}
