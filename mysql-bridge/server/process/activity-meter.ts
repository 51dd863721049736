import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import type { Clock } from '../../../base/clock.ts';
import { whileProgressing } from '../../../base/progress-deadline.ts';

/** What a process has used since it started, as proc(5) counts it. */
export interface ProcessCounters {
  readonly processorMs: number;
  /** Null if the kernel does not show them. */
  readonly io: {
    /** By `read` and `write`, also in the page cache. Asynchronous I/O is not included. */
    readonly rchar: number;
    readonly wchar: number;
    /** At the block layer, also by asynchronous I/O. Some file systems report nothing. */
    readonly readBytes: number;
    readonly writeBytes: number;
  } | null;
}

/** What a process has done since its meter was created. */
export interface ProcessActivity {
  readonly seconds: number;
  readonly readBytes: number;
  readonly writtenBytes: number;
  /** The time since it last did more than an idle or hung mysqld does. */
  readonly stalledSeconds: number;
}

const sampleMsMin = 500;
/** A hung mysqld still writes to its error log, and its timers use about 1% of a processor. */
const bytesPerSecondMin = 64 * 1024;
const processorShareMin = 0.2;
/** A process that computes for this long without any I/O is taken to be in an endless loop. */
const withoutIoMsMax = 30 * 60_000;
/** USER_HZ is 100 on all architectures that MySQL supports. */
const tickMs = 10;

/**
 * Tells a mysqld that works from one that hangs, by its I/O and processor time. A server that
 * starts or stops answers no query, and its error log is silent during the longest steps. The meter
 * takes a sample when it is read, so it needs no timer.
 */
export class ActivityMeter {
  readonly #read: () => ProcessCounters | null;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #begunMs: number;
  #counters: ProcessCounters | null;
  #sampledMs: number;
  #activeMs: number;
  #ioMs: number;
  #readBytes = 0;
  #writtenBytes = 0;

  constructor(read: () => ProcessCounters | null, clock: Pick<Clock, 'monotonicMs'>) {
    this.#read = read;
    this.#clock = clock;
    this.#counters = read();
    this.#begunMs = clock.monotonicMs();
    this.#sampledMs = this.#begunMs;
    this.#activeMs = this.#begunMs;
    this.#ioMs = this.#begunMs;
  }

  /** For a `ProgressDeadline`: the value changes while the process works. */
  get progress(): number {
    this.#sample();
    return this.#activeMs;
  }

  get activity(): ProcessActivity {
    this.#sample();
    const nowMs = this.#clock.monotonicMs();
    return {
      seconds: Math.floor((nowMs - this.#begunMs) / 1000),
      readBytes: this.#readBytes,
      writtenBytes: this.#writtenBytes,
      stalledSeconds: Math.floor((nowMs - this.#activeMs) / 1000),
    };
  }

  #sample(): void {
    const nowMs = this.#clock.monotonicMs();
    const elapsedMs = nowMs - this.#sampledMs;
    if (elapsedMs < sampleMsMin) return;
    const [before, now] = [this.#counters, this.#read()];
    this.#counters = now;
    this.#sampledMs = nowMs;
    if (before === null || now === null) return;
    const growth = (name: keyof NonNullable<ProcessCounters['io']>): number =>
      now.io === null || before.io === null ? 0 : now.io[name] - before.io[name];
    const read = Math.max(growth('rchar'), growth('readBytes'));
    const written = Math.max(growth('wchar'), growth('writeBytes'));
    this.#readBytes += read;
    this.#writtenBytes += written;
    const hasIo = read + written >= (bytesPerSecondMin * elapsedMs) / 1000;
    if (hasIo || now.io === null) this.#ioMs = nowMs;
    const isComputing = now.processorMs - before.processorMs >= processorShareMin * elapsedMs;
    if (hasIo || (isComputing && nowMs - this.#ioMs < withoutIoMsMax)) this.#activeMs = nowMs;
  }
}

export function meterOf(pid: number | undefined, clock: Clock): ActivityMeter {
  return new ActivityMeter(() => (pid === undefined ? null : readCounters(pid)), clock);
}

/** See `whileProgressing`. The progress is the activity of the process `pid`. */
export function whileActive(
  work: Promise<unknown>,
  options: { readonly pid: number | undefined; readonly stallMs: number; readonly clock: Clock },
): Promise<boolean> {
  const meter = meterOf(options.pid, options.clock);
  return whileProgressing(work, { ...options, progress: () => meter.progress });
}

export interface ThreadUse {
  readonly processorMs: number;
  readonly isInDiskWait: boolean;
}

/** A thread that is gone, or whose id is empty, has used nothing. */
export async function readThreadUse(id: string): Promise<ThreadUse> {
  const nothing = { processorMs: 0, isInDiskWait: false };
  if (id === '') return nothing;
  return await readFile(`/proc/${id}/task/${id}/stat`, 'utf8').then(useOf, () => nothing);
}

/**
 * The bytes that a thread has read from files; null if the kernel does not show them. A session's
 * thread reads the pages that it waits for itself, and its socket does not count.
 */
export function readThreadBytes(id: string): number | null {
  const bytes = /^rchar: (\d+)/.exec(readProcFile(Number(id), `task/${id}/io`) ?? '')?.[1];
  return bytes === undefined ? null : Number(bytes);
}

function useOf(stat: string): ThreadUse {
  // Fields are counted from the state, which follows the name. A name may contain spaces.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const [userTicks, systemTicks] = fields.slice(11);
  const processorMs = tickMs * (Number(userTicks) + Number(systemTicks));
  return { processorMs, isInDiskWait: fields[0] === 'D' };
}

/** Null if the process is gone. */
export function readCounters(pid: number): ProcessCounters | null {
  const stat = readProcFile(pid, 'stat');
  if (stat === null) return null;
  const { processorMs } = useOf(stat);
  const io = readProcFile(pid, 'io');
  if (io === null) return { processorMs, io };
  const field = (name: string): number =>
    Number(new RegExp(`^${name}: (\\d+)`, 'm').exec(io)?.[1] ?? 0);
  return {
    processorMs,
    io: {
      rchar: field('rchar'),
      wchar: field('wchar'),
      readBytes: field('read_bytes'),
      writeBytes: field('write_bytes'),
    },
  };
}

function readProcFile(pid: number, name: string): string | null {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8');
  } catch {
    return null;
  }
}
