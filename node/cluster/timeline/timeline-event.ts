/** What an event is about. Later versions may add kinds. */
export type TimelineKind =
  | 'backup'
  | 'election'
  | 'members'
  | 'node'
  | 'primary'
  | 'problem'
  | 'rebuild'
  | 'request'
  | 'settings'
  | 'snapshot'
  | 'version'
  | 'writes';

/** One line of `binraft history`. Stable: fields are only added. */
export interface TimelineEvent {
  /** Unique in the cluster. */
  readonly id: string;
  /** ISO 8601, on the wall clock of `node`. */
  readonly at: string;
  /** The node that recorded the event. */
  readonly node: string;
  /** The Raft term that `node` knew, which orders events when clocks differ. 0 if it knew none. */
  readonly term: number;
  readonly kind: TimelineKind;
  readonly level: 'info' | 'warn' | 'error';
  /** What happened, and why. It may contain names that users chose. */
  readonly text: string;
  /** Who asked for it, if a person or a program did. */
  readonly by?: string;
  /** Set if several nodes may record the same change: what changed, and its new state. */
  readonly change?: { readonly subject: string; readonly state: string };
}

/** An event before a node has recorded it. */
export type EventDraft = Omit<TimelineEvent, 'at' | 'id' | 'node' | 'term'>;

/** What `GET /history` answers. */
export interface TimelinePart {
  /** Oldest first. */
  readonly events: readonly TimelineEvent[];
  /** Pass this as `after` to the same node, to get only what it has learnt since. */
  readonly cursor: string;
}

/** What `GET /cluster/history` answers. */
export interface ClusterTimeline extends TimelinePart {
  readonly askedNode: string;
  /** The members whose newest events may be missing, each with the reason. */
  readonly missing: readonly { readonly id: string; readonly reason: string }[];
}

/** Checks what was read from a file or received from another node. */
export function isTimelineEvent(value: unknown): value is TimelineEvent {
  if (typeof value !== 'object' || value === null) return false;
  const { id, at, node, term, kind, level, text, by = '', change } = value as TimelineEvent;
  const texts = [id, at, node, kind, level, text, by];
  if (change !== undefined) texts.push(change?.subject, change?.state);
  return (
    texts.every((field) => typeof field === 'string') &&
    typeof term === 'number' &&
    !Number.isNaN(Date.parse(at))
  );
}
