import { type FileHandle, open, readFile } from 'node:fs/promises';
import { replaceFile } from '../../base/durable-files.ts';
import { type EventTimeline, timelineEventsMax } from '../cluster/timeline/timeline.ts';
import { isTimelineEvent, type TimelineEvent } from '../cluster/timeline/timeline-event.ts';
import { dataPath } from './layout.ts';

/** The file is rewritten without the forgotten events when it has this many lines. */
const linesMax = 2 * timelineEventsMax;

/**
 * Keeps a timeline over restarts, as one JSON line for each event. Nothing waits for these writes
 * and they are not synced: a full or failing disk only loses lines, which other nodes also have.
 */
export class TimelineFile {
  readonly #directory: string;
  readonly #path: string;
  readonly #timeline: EventTimeline;
  /** Kept open, so that an append cannot create a file in a directory that was emptied. */
  #file: FileHandle | null = null;
  #lines = 0;
  #unwritten: TimelineEvent[] = [];
  #writing: Promise<void> = Promise.resolve();

  constructor(dataDirectory: string, timeline: EventTimeline) {
    this.#directory = dataDirectory;
    this.#path = dataPath(dataDirectory, 'timeline');
    this.#timeline = timeline;
  }

  /** Loads the file, and appends new events from then on. Call it only on a claimed directory. */
  async open(): Promise<void> {
    await this.close();
    const recorded = this.#timeline.events;
    this.#lines = await loadTimeline(this.#directory, this.#timeline).catch(() => 0);
    this.#file = await open(this.#path, 'a', 0o600).catch(() => null);
    this.#timeline.onAdded = (event) => this.#append(event);
    for (const event of recorded) this.#append(event);
  }

  /** Waits for the writes in progress. Never rejects. */
  async close(): Promise<void> {
    this.#timeline.onAdded = () => undefined;
    await this.#writing;
    await this.#file?.close().catch(() => undefined);
    this.#file = null;
  }

  #append(event: TimelineEvent): void {
    if (this.#unwritten.length >= timelineEventsMax) return;
    this.#unwritten.push(event);
    if (this.#unwritten.length > 1) return;
    this.#writing = this.#writing.then(() => this.#write()).catch(() => undefined);
  }

  async #write(): Promise<void> {
    const events = this.#unwritten;
    this.#unwritten = [];
    this.#lines += events.length;
    if (this.#lines <= linesMax) return await this.#file?.appendFile(linesOf(events));
    const kept = this.#timeline.events;
    await replaceFile(this.#path, linesOf(kept));
    this.#lines = kept.length;
    await this.#file?.close();
    this.#file = await open(this.#path, 'a');
  }
}

/** Adds the events in a data directory to `timeline`, and resolves with the number of lines. */
export async function loadTimeline(
  dataDirectory: string,
  timeline: EventTimeline,
): Promise<number> {
  const lines = (await readFile(dataPath(dataDirectory, 'timeline'), 'utf8')).split('\n');
  for (const event of lines.flatMap(eventOf)) timeline.add(event);
  return lines.length;
}

/** Each write begins a new line, in case the one before it was cut short. */
function linesOf(events: readonly TimelineEvent[]): string {
  return events.map((event) => `\n${JSON.stringify(event)}`).join('');
}

function eventOf(line: string): TimelineEvent[] {
  try {
    const value: unknown = JSON.parse(line);
    return isTimelineEvent(value) ? [value] : [];
  } catch {
    return [];
  }
}
