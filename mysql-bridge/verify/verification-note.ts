import { readFile } from 'node:fs/promises';
import { z } from 'zod';
import { replaceFile } from '../../base/durable-files.ts';
import { codeOf } from '../../base/errors.ts';
import type { RetriedRows } from './core/retried-rows.ts';
import type { ReseedWish } from './verification-status.ts';

const noteSchema = z.object({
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
  retried: z
    .object({ first: z.number(), last: z.number(), tables: z.array(z.string()).nullable() })
    .nullish(),
});

/** What a node must remember of verification across restarts. */
export class VerificationNote {
  verifiedIndex = 0;
  reseed: ReseedWish | null = null;
  retried: RetriedRows | null = null;
  readonly #path: string;
  #saved = '';
  #saving: Promise<unknown> = Promise.resolve();

  constructor(path: string) {
    this.#path = path;
  }

  /**
   * Without a file, verification begins after `lastIndex`: nobody knows which node ran the
   * statements of an earlier version. After a damaged file, everything is verified again.
   */
  async load(lastIndex: number): Promise<void> {
    try {
      const note = noteSchema.parse(JSON.parse(await readFile(this.#path, 'utf8')));
      this.verifiedIndex = note.verifiedIndex;
      this.reseed = note.reseed;
      this.retried = note.retried ?? null;
    } catch (thrown) {
      this.verifiedIndex = codeOf(thrown) === 'ENOENT' ? lastIndex : 0;
    }
  }

  /** The present values are durable when it settles. */
  save(): Promise<void> {
    const saved = this.#saving.then(async () => {
      const { verifiedIndex, reseed, retried } = this;
      const text = `${JSON.stringify({ version: 1, verifiedIndex, reseed, retried })}\n`;
      if (text !== this.#saved) await replaceFile(this.#path, text);
      this.#saved = text;
    });
    this.#saving = saved.catch(() => undefined);
    return saved;
  }
}
