import { existsSync, readFileSync } from 'node:fs';
import { z } from 'zod';
import { replaceFile, syncFolder } from '../../base/durable-files.ts';
import { codeOf } from '../../base/errors.ts';
import { FatalError } from '../../base/fatal.ts';
import { makeFolder } from '../../base/make-folder.ts';
import { dataPath } from './layout.ts';

const predecessorSchema = z.object({
  clusterId: z.string(),
  /** Orders are given in the name of this node, which the others know as a member. */
  node: z.string(),
  secret: z.string(),
  oldSecret: z.string().nullable(),
  members: z.array(z.object({ id: z.string(), host: z.string(), adminPort: z.int().positive() })),
});

/** The cluster that this one was recovered from: what it takes to retire its nodes. */
export type Predecessor = z.infer<typeof predecessorSchema>;

export async function writePredecessor(
  dataDirectory: string,
  predecessor: Predecessor,
): Promise<void> {
  makeFolder(dataDirectory);
  const text = JSON.stringify(predecessorSchema.parse(predecessor), null, 2);
  await replaceFile(dataPath(dataDirectory, 'predecessor'), `${text}\n`);
  await syncFolder(dataDirectory);
}

/** Null: this node keeps none. FatalError CONFIG_INVALID for a file that cannot be used. */
export function readPredecessor(dataDirectory: string): Predecessor | null {
  const path = dataPath(dataDirectory, 'predecessor');
  // What is wrong with the folder itself is said when it is claimed.
  if (!existsSync(path)) return null;
  try {
    return predecessorSchema.parse(JSON.parse(readFileSync(path, 'utf8')));
  } catch (thrown) {
    const code = codeOf(thrown);
    // What a parser says may quote the secret.
    const message = `${path} ${code === undefined ? 'is damaged' : `cannot be read (${code})`}: repair it, or delete it if the nodes of the old cluster cannot return`;
    throw new FatalError('CONFIG_INVALID', message);
  }
}
