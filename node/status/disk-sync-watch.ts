import type { Clock } from '../../base/clock.ts';
import { type ScheduledTask, schedule } from '../../base/scheduler.ts';
import type { DiskSyncTimes } from '../cluster/status/node-status.ts';

const windowMs = 10_000;
/** On a very slow disk the window grows until it has this many samples. */
const samplesMin = 3;

/** What a process has asked of its disks since it started. */
export interface DiskTraffic {
  readonly readBytes: number;
  readonly writeBytes: number;
}

/** One sync, and the node's own traffic in the time since the sync before. */
interface SyncSample extends DiskTraffic {
  readonly sinceMs: number;
  readonly atMs: number;
  readonly syncMs: number;
}

/** Times one sync on each disk of a node. */
export interface SyncProbe {
  /** The longest of these syncs in milliseconds; null if none could be made. Never rejects. */
  measure(): Promise<number | null>;
  /** Null if the process is gone, or the kernel does not count. */
  trafficOf(pid: number): DiskTraffic | null;
  close(): void;
}

/**
 * Measures how long this node's disks take to sync. The log's own writes would not do: an idle node
 * has none, and their size depends on the node's role. It also counts the node's own traffic, which
 * tells a busy disk from a slow one.
 */
export class DiskSyncWatch {
  readonly #probe: SyncProbe | undefined;
  readonly #task: ScheduledTask | undefined;
  #samples: readonly SyncSample[] = [];
  /** The node's processes, with their traffic at the last sync. */
  #processes: ReadonlyMap<number, DiskTraffic | null> = new Map();
  #hasFullWindow = false;

  /** The simulation has no `probe`. */
  constructor(probe: SyncProbe | undefined, clock: Clock) {
    this.#probe = probe;
    const sample = async (): Promise<void> => {
      const syncMs = (await probe?.measure()) ?? null;
      if (syncMs !== null) this.#add(clock.monotonicMs(), syncMs);
    };
    this.#task = probe && schedule({ clock }, 'diskSpeed', { run: sample });
  }

  /** Names the processes whose traffic is the node's own. */
  countFor(pids: readonly number[]): void {
    this.#processes = new Map(
      pids.map((pid) => [pid, this.#processes.get(pid) ?? this.#probe?.trafficOf(pid) ?? null]),
    );
  }

  /** What these processes have read from their disks so far. */
  get readBytes(): number {
    return sumOf([...this.#processes.keys()], (pid) => this.#probe?.trafficOf(pid)?.readBytes ?? 0);
  }

  /** Null during the first ten seconds, because a few syncs may all be slow by chance. */
  get times(): DiskSyncTimes | null {
    if (!this.#hasFullWindow) return null;
    const sorted = this.#samples.map(({ syncMs }) => syncMs).sort((left, right) => left - right);
    const at = (position: number): number => Math.round(10 * (sorted[position] ?? 0)) / 10;
    const spanMs = sumOf(this.#samples, ({ sinceMs, atMs }) => atMs - sinceMs);
    const perSecond = (name: keyof DiskTraffic): number =>
      Math.round((1000 * sumOf(this.#samples, (sample) => sample[name])) / spanMs);
    return {
      minMs: at(0),
      medianMs: at(Math.floor(sorted.length / 2)),
      readBytesPerSecond: perSecond('readBytes'),
      writtenBytesPerSecond: perSecond('writeBytes'),
    };
  }

  close(): void {
    void this.#task?.stop();
    this.#probe?.close();
  }

  #add(nowMs: number, syncMs: number): void {
    const sinceMs = this.#samples.at(-1)?.atMs ?? nowMs;
    const all = [...this.#samples, { sinceMs, atMs: nowMs, syncMs, ...this.#newTraffic() }];
    this.#samples = all.filter(
      ({ atMs }, position) => nowMs - atMs < windowMs || position >= all.length - samplesMin,
    );
    this.#hasFullWindow ||= this.#samples.length < all.length;
  }

  #newTraffic(): DiskTraffic {
    const before = this.#processes;
    this.#processes = new Map(
      [...before.keys()].map((pid) => [pid, this.#probe?.trafficOf(pid) ?? null]),
    );
    const growth = (name: keyof DiskTraffic): number =>
      sumOf([...this.#processes], ([pid, now]) =>
        now === null ? 0 : now[name] - (before.get(pid) ?? now)[name],
      );
    return { readBytes: growth('readBytes'), writeBytes: growth('writeBytes') };
  }
}

function sumOf<Item>(items: readonly Item[], value: (item: Item) => number): number {
  return items.reduce((sum, item) => sum + value(item), 0);
}
