import { z } from 'zod';
import type { StateFile } from '../../../base/state-file.ts';
import { CompareError } from './compare-error.ts';

const historySchema = z.object({
  version: z.literal(1),
  rebuilt: z.array(z.object({ name: z.string(), atMs: z.number() })),
});
type History = z.infer<typeof historySchema>['rebuilt'];

/** If an object differs again within this time, its cause is one that a rebuild does not cure. */
const keptMs = 30 * 24 * 60 * 60 * 1000;
const namesMax = 1000;

/**
 * Records on disk for which objects this node's server was rebuilt, to prevent a loop of rebuilds.
 */
export class RebuildHistory {
  readonly #file: StateFile;

  constructor(file: StateFile) {
    this.#file = file;
  }

  /**
   * The first of these names that the server was rebuilt for lately; null when there is none.
   */
  async earlierOf(names: readonly string[], nowMs: number): Promise<string | null> {
    const history = await this.#read();
    const found = history.find(({ name, atMs }) => names.includes(name) && nowMs - atMs < keptMs);
    return found?.name ?? null;
  }

  async add(names: readonly string[], atMs: number): Promise<void> {
    const added = names.map((name) => ({ name, atMs }));
    const rebuilt = [...added, ...(await this.#read())].slice(0, namesMax);
    await this.#file.replace(`${JSON.stringify({ version: 1, rebuilt })}\n`);
  }

  async #read(): Promise<History> {
    try {
      const text = await this.#file.read();
      return text === null ? [] : historySchema.parse(JSON.parse(text)).rebuilt;
    } catch (thrown) {
      // Refuse, because without the history a futile rebuild could be repeated.
      const message = `${this.#file.path} cannot be read, which says what its server was rebuilt for`;
      throw new CompareError('never', message, { cause: thrown });
    }
  }
}
