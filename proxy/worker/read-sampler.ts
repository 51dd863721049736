import { latin1, utf8 } from '../../base/bytes.ts';
import { crc32 } from '../../base/crc32.ts';
import {
  type CopyRead,
  type ReadSamples,
  readMsMax,
  type SampledRead,
  type SampleRead,
} from '../../mysql-bridge/formats/protocol/sampled-read.ts';
import { statementDigest } from '../core/statement-digest.ts';
import type { SuspectStatements } from '../core/suspect-statements.ts';

export interface ReadSamplerOptions {
  readonly suspects: Pick<SuspectStatements, 'has'>;
  readonly readNowMs: () => number;
  readonly post: (samples: ReadSamples) => void;
}

/** Each report wakes the main thread. */
const reportEveryMs = 500;
/** Samples that were not due within this time are forgone, so that they spread over each second. */
const savedMsMax = 200;
/** The text that a worker copies and digests for one report. */
const reportBytesMax = 1024 * 1024;
/** All texts are examined up to this number between two sweeps, and those of slow statements. */
const quietMax = 30;
const slowMs = 10;
/** Of the others, one stands for this many. A prime seldom divides the length of a transaction. */
const stride = 7;

/**
 * Takes a fixed number of samples each second from the reads of a worker's sessions, so that the
 * cost does not grow with the load. It times all reads, to know how much the samples stand for.
 */
export class ReadSampler {
  /** 0 turns the sampling off. */
  perSecond = 0;
  readonly #options: ReadSamplerOptions;
  #due = 0;
  #sinceSweep = 0;
  #skipped = 0;
  #count = 0;
  #tookMs = 0;
  #unrepeatableMs = 0;
  #reads: SampledRead[] = [];
  #bytes = 0;
  #sweptMs = 0;
  #reportedMs = 0;

  constructor(options: ReadSamplerOptions) {
    this.#options = options;
  }

  readonly sample: SampleRead = () => {
    if (this.perSecond === 0) return null;
    const begunMs = this.#options.readNowMs();
    return (isQuery) => {
      const tookMs = this.#options.readNowMs() - begunMs;
      const weight = this.#weightOf(tookMs, isQuery);
      return weight === 0 ? null : (copy) => this.#add(copy, tookMs, weight);
    };
  };

  /** `isLast`: no sweep follows until there is a session again. */
  sweep(nowMs: number, { isLast }: { readonly isLast: boolean }): void {
    const dueIn = (ms: number): number => (this.perSecond * ms) / 1000;
    this.#due = Math.min(this.#due + dueIn(nowMs - this.#sweptMs), Math.max(1, dueIn(savedMsMax)));
    this.#sweptMs = nowMs;
    this.#sinceSweep = 0;
    const isEarly = !isLast && nowMs - this.#reportedMs < reportEveryMs;
    if (isEarly || this.#count === 0) return;
    this.#options.post({
      reads: this.#reads,
      count: this.#count,
      tookMs: this.#tookMs,
      unrepeatableMs: this.#unrepeatableMs,
    });
    this.#reportedMs = nowMs;
    this.#reads = [];
    this.#count = 0;
    this.#tookMs = 0;
    this.#unrepeatableMs = 0;
    this.#bytes = 0;
  }

  /** The number of statements that this one stands for; 0 if its text is not worth examining. */
  #weightOf(tookMs: number, isQuery: boolean): number {
    this.#sinceSweep += 1;
    if (this.#sinceSweep <= quietMax || tookMs >= slowMs || (isQuery && this.#due >= 1)) return 1;
    this.#skipped = (this.#skipped + 1) % stride;
    return this.#skipped === 0 ? stride : 0;
  }

  #add(copy: CopyRead | null, tookMs: number, weight: number): void {
    const isRepeatable = copy !== null && tookMs <= readMsMax && this.#keepIfDue(copy, tookMs);
    this.#count += weight;
    this.#tookMs += weight * tookMs;
    if (!isRepeatable) this.#unrepeatableMs += weight * tookMs;
  }

  /** Returns false if the read turns out not to be repeatable. */
  #keepIfDue(copy: CopyRead, tookMs: number): boolean {
    if (this.#due < 1 || this.#bytes >= reportBytesMax) return true;
    this.#due -= 1;
    const read = copy();
    if (read === null) return false;
    const hasEscapes = !/no_backslash_escapes/i.test(read.settings);
    const digest = statementDigest(latin1(read.sql), { hasEscapes });
    if (digest === null || this.#options.suspects.has(digest)) return false;
    this.#reads.push({ ...read, shape: crc32(utf8(digest)), tookMs });
    this.#bytes += read.sql.length + (read.parameters?.length ?? 0);
    return true;
  }
}
