import type { MembershipRecord } from './membership-history.ts';
import type { EntryId } from './types.ts';

/**
 * The metadata of a snapshot, which replaces the entries up to `last` (Raft thesis §5.1). The data
 * itself is opaque to Raft, and is transferred outside its messages.
 */
export interface SnapshotMeta {
  /** The newest entry that the snapshot covers. It is committed. */
  readonly last: EntryId;
  /** The configuration at `last`. Null if the log had none yet: then the initial members apply. */
  readonly membership: MembershipRecord | null;
}
