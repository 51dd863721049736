import type { Clock } from '../../../base/clock.ts';
import { cutText } from '../../../base/cut-text.ts';
import { sentenceWithoutValues } from '../status/private-values.ts';
import type { EventDraft, TimelineEvent, TimelinePart } from './timeline-event.ts';

/** Beyond this number, the oldest events are forgotten. */
export const timelineEventsMax = 2000;
const textLengthMax = 500;

export interface TimelineOptions {
  readonly self: string;
  /** Differs for each start of the process, so that ids and cursors are never used twice. */
  readonly run: string;
  readonly clock: Pick<Clock, 'wallMs'>;
}

interface Entry {
  readonly event: TimelineEvent;
  /** Counts the events in the order in which this process learnt of them. */
  readonly position: number;
}

/** This node's copy of the cluster's event history: its own events, and those of other nodes. */
export class EventTimeline {
  /** The Raft term with which new events are stamped. */
  term = 0;
  /** Called with each event that is added. */
  onAdded: (event: TimelineEvent) => void = () => undefined;
  readonly #options: TimelineOptions;
  /** Sorted by time. */
  readonly #entries: Entry[] = [];
  readonly #ids = new Set<string>();
  #position = 0;
  #recorded = 0;

  constructor(options: TimelineOptions) {
    this.#options = options;
  }

  /** Changes whenever an event is added. */
  get cursor(): string {
    return `${this.#options.run}.${this.#position}`;
  }

  /** Oldest first. */
  get events(): readonly TimelineEvent[] {
    return this.#entries.map(({ event }) => event);
  }

  /** Records an event of this node. */
  record(draft: EventDraft, atMs: number = this.#options.clock.wallMs()): void {
    const { self, run } = this.#options;
    this.#recorded += 1;
    this.add({
      id: `${self}.${run}.${this.#recorded}`,
      at: new Date(atMs).toISOString(),
      node: self,
      term: this.term,
      ...draft,
      text: shortened(draft.text),
    });
  }

  /** Adds an event of any node. Of several reports of the same change, the earliest is kept. */
  add(reported: TimelineEvent): void {
    if (this.#ids.has(reported.id)) return;
    const event = { ...reported, text: sentenceWithoutValues(reported.text) };
    const entries = this.#entries;
    const index = entries.findLastIndex((entry) => entry.event.at <= event.at) + 1;
    if (index === 0 && entries.length >= timelineEventsMax) return;
    const { before, after } = this.#neighbours(event, index);
    if (isSameChange(entries[before], event)) return;
    // It takes the position of the report that it replaces, so that nobody reads the change twice.
    const replaced = isSameChange(entries[after], event) ? this.#remove(after) : undefined;
    if (replaced === undefined) this.#position += 1;
    entries.splice(index, 0, { event, position: replaced?.position ?? this.#position });
    this.#ids.add(event.id);
    if (entries.length > timelineEventsMax) this.#remove(0);
    this.onAdded(event);
  }

  /** The events that were added after `cursor`; all of them if the cursor is of another run. */
  after(cursor: string | null): TimelinePart {
    const [run, position] = cursor?.split('.') ?? [];
    const known = run === this.#options.run ? Number(position) || 0 : 0;
    const events = this.#entries.filter((entry) => entry.position > known);
    return { events: events.map(({ event }) => event), cursor: this.cursor };
  }

  /** The indexes of the nearest entries with the same subject on both sides of `index`, or -1. */
  #neighbours({ change }: TimelineEvent, index: number): { before: number; after: number } {
    if (change === undefined) return { before: -1, after: -1 };
    const isRelated = ({ event }: Entry): boolean => event.change?.subject === change.subject;
    return {
      before: this.#entries.findLastIndex((entry, at) => at < index && isRelated(entry)),
      after: this.#entries.findIndex((entry, at) => at >= index && isRelated(entry)),
    };
  }

  #remove(index: number): Entry | undefined {
    const [entry] = this.#entries.splice(index, 1);
    if (entry !== undefined) this.#ids.delete(entry.event.id);
    return entry;
  }
}

function isSameChange(entry: Entry | undefined, { change }: TimelineEvent): boolean {
  return entry !== undefined && entry.event.change?.state === change?.state;
}

function shortened(text: string): string {
  const line = text.replaceAll(/\s+/g, ' ').trim();
  return line.length <= textLengthMax ? line : `${cutText(line, textLengthMax - 1)}…`;
}
