import { z } from 'zod';
import type { StateFile } from '../../../base/state-file.ts';
import { CompareError } from './compare-error.ts';

const noteSchema = z.object({
  version: z.literal(1),
  rebuilt: z.array(z.object({ name: z.string(), atMs: z.number() })),
});
type Note = z.infer<typeof noteSchema>['rebuilt'];

/** What differs again so soon does so for a reason that building anew does not cure. */
const keptMs = 30 * 24 * 60 * 60 * 1000;
const namesMax = 1000;

/**
 * Remembers on disk what this node's server was rebuilt for, so that it is done once and not for
 * ever.
 */
export class RebuildNote {
  readonly #file: StateFile;

  constructor(file: StateFile) {
    this.#file = file;
  }

  /**
   * The first of these names that the server was rebuilt for lately; null when there is none.
   */
  async earlierOf(names: readonly string[], nowMs: number): Promise<string | null> {
    const note = await this.#read();
    const found = note.find(({ name, atMs }) => names.includes(name) && nowMs - atMs < keptMs);
    return found?.name ?? null;
  }

  async add(names: readonly string[], atMs: number): Promise<void> {
    const news = names.map((name) => ({ name, atMs }));
    const rebuilt = [...news, ...(await this.#read())].slice(0, namesMax);
    await this.#file.replace(`${JSON.stringify({ version: 1, rebuilt })}\n`);
  }

  async #read(): Promise<Note> {
    try {
      const text = await this.#file.read();
      return text === null ? [] : noteSchema.parse(JSON.parse(text)).rebuilt;
    } catch (thrown) {
      // Whatever it was about must not happen again.
      const message = `${this.#file.path} cannot be read, which says what its server was rebuilt for`;
      throw new CompareError('never', message, { cause: thrown });
    }
  }
}
