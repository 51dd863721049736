import { readFile, rename, rm, writeFile } from 'node:fs/promises';
import { unfinishedPathOf } from '../../base/durable-files.ts';
import { codeOf } from '../../base/errors.ts';

const lengthMax = 8 * 1024 * 1024;
const privateFile = { mode: 0o600 } as const;

/**
 * The lines that belong in the audit log if the node dies now. The file exists while the audit log
 * is open, and is never synced. No method rejects, so a full data directory does not stop the log.
 */
export class RunningFile {
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
  }

  /** The whole lines that the last process has left. Null if it has stopped cleanly. */
  async read(): Promise<string | null> {
    try {
      const text = await readFile(this.#path, 'utf8');
      // After a power loss, a file that was not synced may contain zeros.
      return text.includes('\0') ? '' : text.slice(0, text.lastIndexOf('\n') + 1);
    } catch (thrown) {
      return codeOf(thrown) === 'ENOENT' ? null : '';
    }
  }

  async replace(lines: string): Promise<void> {
    const unfinished = unfinishedPathOf(this.#path);
    try {
      await writeFile(unfinished, lines.slice(0, lengthMax), privateFile);
      await rename(unfinished, this.#path);
    } catch {
      // The old lines would appear twice after a crash. Even a full disk can empty a file.
      await writeFile(this.#path, '', privateFile).catch(() => undefined);
    }
  }

  async remove(): Promise<void> {
    for (const path of [unfinishedPathOf(this.#path), this.#path])
      await rm(path, { force: true }).catch(() => undefined);
  }
}
