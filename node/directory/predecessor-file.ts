import { existsSync, readFileSync } from 'node:fs';
import { z } from 'zod';
import { replaceFile } from '../../base/durable-files.ts';
import { codeOf } from '../../base/errors.ts';
import { FatalError } from '../../base/fatal.ts';
import { makeDirectory } from '../../base/make-directory.ts';
import { dataPath } from './layout.ts';

const predecessorSchema = z.object({
  clusterId: z.string(),
  /**
   * Requests are sent in the name of this old node, which the other old nodes accept as a member.
   */
  node: z.string(),
  secret: z.string(),
  oldSecret: z.string().nullable(),
  members: z.array(z.object({ id: z.string(), host: z.string(), adminPort: z.int().positive() })),
  /** The operator has confirmed that the old cluster is retired even while it has a leader. */
  retiresServing: z.boolean().optional(),
});

/** The cluster from which this one was recovered, with what is needed to shut its nodes down. */
export type Predecessor = z.infer<typeof predecessorSchema>;

export async function writePredecessor(
  dataDirectory: string,
  predecessor: Predecessor,
): Promise<void> {
  makeDirectory(dataDirectory);
  const text = JSON.stringify(predecessorSchema.parse(predecessor), null, 2);
  await replaceFile(dataPath(dataDirectory, 'predecessor'), `${text}\n`);
}

/** Null if there is no such file. Throws FatalError CONFIG_INVALID if the file cannot be used. */
export function readPredecessor(dataDirectory: string): Predecessor | null {
  const path = dataPath(dataDirectory, 'predecessor');
  // `claimDataDirectory` reports any fault of the directory itself.
  if (!existsSync(path)) return null;
  try {
    return predecessorSchema.parse(JSON.parse(readFileSync(path, 'utf8')));
  } catch (thrown) {
    const code = codeOf(thrown);
    // The parser's message is left out, because it may quote the secret.
    const message = `${path} ${code === undefined ? 'is damaged' : `cannot be read (${code})`}: repair it, or delete it if the nodes of the old cluster cannot return`;
    throw new FatalError('CONFIG_INVALID', message);
  }
}
