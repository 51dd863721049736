import { readFile } from 'node:fs/promises';
import { replaceFile } from './durable-files.ts';
import { codeOf } from './errors.ts';

/** A small text file that is always replaced as a whole. */
export interface StateFile {
  readonly path: string;
  /** Null if the file does not exist. */
  read(): Promise<string | null>;
  /** The new text survives a power loss once the promise settles. */
  replace(text: string): Promise<void>;
}

export function stateFile(path: string): StateFile {
  return {
    path,
    async read(): Promise<string | null> {
      try {
        return await readFile(path, 'utf8');
      } catch (thrown) {
        if (codeOf(thrown) === 'ENOENT') return null;
        throw thrown;
      }
    },
    replace: (text) => replaceFile(path, text),
  };
}
