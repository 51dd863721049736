import { z } from 'zod';
import type { StateFile } from '../../../base/state-file.ts';
import { rulings } from '../repair/core/verdict.ts';
import {
  emptyRecord,
  nextRecord,
  resumeIndexOf,
  type Transition,
  type VerificationRecord,
} from './verification-record.ts';

const stateSchema = z.object({
  version: z.literal(1),
  verifiedIndex: z.number(),
  reseed: z
    .object({
      reason: z.string(),
      fromIndex: z.number(),
      isStuck: z.boolean(),
      primary: z.string(),
    })
    .nullable(),
  // A file of version 0.2.0 lacks the fields below.
  damage: z.string().nullable().default(null),
  disputes: z
    .array(
      z.object({
        name: z.string(),
        detail: z.string(),
        odd: z.array(z.string()),
        ruling: z.enum(rulings),
        isNew: z.boolean().optional(),
        isInDoubt: z.boolean().optional(),
      }),
    )
    .default([]),
  retried: z
    .object({ first: z.number(), last: z.number(), tables: z.array(z.string()).nullable() })
    .nullable()
    .default(null),
  // A file of version 0.3.0 lacks the fields below.
  differsIn: z.array(z.string()).default([]),
  guessed: z
    .array(
      z.object({
        table: z.object({ schema: z.string(), name: z.string() }),
        first: z.number(),
        last: z.number(),
        isSuspect: z.boolean(),
        isIndexOnly: z.boolean(),
      }),
    )
    .default([]),
  doubt: z.object({ id: z.number(), reason: z.string() }).nullable().default(null),
  // Version 0.7.0 ignores the fields below.
  ledUpTo: z.number().nullable().default(null),
  inherited: z.object({ after: z.number(), upTo: z.number() }).nullable().default(null),
});

/** The state of verification and repair that a node keeps on disk across restarts. */
export class VerificationState {
  #record = emptyRecord;
  readonly #file: StateFile;
  #saved = '';
  #saving: Promise<unknown> = Promise.resolve();

  constructor(file: StateFile) {
    this.#file = file;
  }

  get record(): VerificationRecord {
    return this.#record;
  }

  /** The result reaches the disk with the next `save`. */
  apply(transition: Transition): void {
    this.#record = nextRecord(this.#record, transition);
  }

  /**
   * Without a file, verification begins after `lastIndex`: version 0.1.0 did not record which node
   * ran a statement. After a damaged file, everything is verified again.
   */
  async load(lastIndex: number): Promise<void> {
    try {
      const text = await this.#file.read();
      const stored =
        text === null ? { verifiedIndex: lastIndex } : stateSchema.parse(JSON.parse(text));
      this.#record = { ...emptyRecord, ...stored };
    } catch {
      this.#record = emptyRecord;
    }
  }

  /** The present values are durable when it settles. */
  save(): Promise<void> {
    const saved = this.#saving.then(async () => {
      const { postponedAfter: _, open: _open, replicasAfter: _after, ...stored } = this.#record;
      const fields = { version: 1, ...stored, verifiedIndex: resumeIndexOf(this.#record) };
      const text = `${JSON.stringify(fields)}\n`;
      if (text !== this.#saved) await this.#file.replace(text);
      this.#saved = text;
    });
    this.#saving = saved.catch(() => undefined);
    return saved;
  }
}
