import { z } from 'zod';
import type { StateFile } from '../../../base/state-file.ts';
import { type DamageMemory, readDepths } from './core/damage-types.ts';

const common = { reason: z.string(), wasRebuilt: z.boolean() };
const fileSchema = z.object({
  version: z.literal(1),
  startedWith: z.string().nullable(),
  symptom: z
    .discriminatedUnion('kind', [
      z.object({ ...common, kind: z.enum(['no-start', 'crashes']) }),
      z.object({
        ...common,
        kind: z.literal('unreadable'),
        table: z.object({ schema: z.string(), name: z.string(), createdAt: z.string() }).nullable(),
        depth: z.enum(readDepths),
        hasCrashed: z.boolean(),
      }),
    ])
    .nullable(),
});

export const emptyMemory: DamageMemory = { startedWith: null, symptom: null };

/** Keeps the `DamageMemory` on disk. */
export class DamageFile {
  readonly #file: StateFile;
  #text: string | null = null;

  constructor(file: StateFile) {
    this.#file = file;
  }

  /** A file that is missing or unreadable counts as empty, which causes no rebuild. */
  async load(): Promise<DamageMemory> {
    try {
      this.#text = await this.#file.read();
      return fileSchema.parse(JSON.parse(this.#text ?? ''));
    } catch {
      return emptyMemory;
    }
  }

  /** Writes only what has changed. Calls must not overlap. */
  async save(memory: DamageMemory): Promise<void> {
    const text = `${JSON.stringify({ version: 1, ...memory })}\n`;
    if (text !== this.#text) await this.#file.replace(text);
    this.#text = text;
  }
}
