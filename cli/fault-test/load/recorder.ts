import { isWrite } from './is-write.ts';
import type { JsonValue, OperationLog } from './operation-log.ts';
import { endingOf } from './outcome.ts';

/** Operations that ended so far. */
export interface LoadCounts {
  readonly ok: number;
  /** The successful operations that changed data. */
  readonly writes: number;
  readonly failed: number;
  /** The operations whose outcome the client never learned. */
  readonly unknown: number;
}

/** Counts the operations of a client process by outcome. */
export class Tally {
  ok = 0;
  writes = 0;
  failed = 0;
  unknown = 0;

  get counts(): LoadCounts {
    const { ok, writes, failed, unknown } = this;
    return { ok, writes, failed, unknown };
  }
}

/** A source of process numbers that are unique within a run. */
export interface ProcessNumbers {
  next(): number;
}

export interface RecorderOptions {
  readonly log: OperationLog;
  readonly tally: Tally;
  readonly numbers: ProcessNumbers;
}

export interface OperationCall {
  readonly stream: string;
  readonly f: string;
  readonly input: JsonValue;
  readonly node: string;
}

export type Recorded =
  | { readonly type: 'ok'; readonly output: JsonValue }
  | { readonly type: 'fail' | 'info'; readonly output: null };

/**
 * Logs the call and the outcome of each operation of one session. Nothing is retried. After an
 * unknown outcome the session gets a new process number, as in Jepsen, because the operation may
 * still take effect later.
 */
export class Recorder {
  readonly #options: RecorderOptions;
  #process: number;

  constructor(options: RecorderOptions) {
    this.#options = options;
    this.#process = options.numbers.next();
  }

  /** Takes a new process number. */
  renew(): void {
    this.#process = this.#options.numbers.next();
  }

  async record(call: OperationCall, attempt: () => Promise<JsonValue>): Promise<Recorded> {
    const { log, tally } = this.#options;
    const { stream, f, input, node } = call;
    const event = { process: this.#process, f, stream, node };
    log.write({ ...event, type: 'invoke', value: input });
    try {
      const output = await attempt();
      log.write({ ...event, type: 'ok', value: output });
      tally.ok += 1;
      tally.writes += Number(isWrite({ f, input }));
      return { type: 'ok', output };
    } catch (thrown) {
      const { type, error } = endingOf(thrown);
      log.write({ ...event, type, value: input, error });
      if (type === 'fail') tally.failed += 1;
      else tally.unknown += 1;
      if (type === 'info') this.renew();
      return { type, output: null };
    }
  }
}
