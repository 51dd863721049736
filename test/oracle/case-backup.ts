import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { socketPathFor } from '../../mysql-bridge/server/process/socket-path.ts';
import type { BinraftCluster } from '../support/binraft-cluster.ts';
import { mustSucceed, whileRunning } from '../support/run-command.ts';
import { type Contents, firstMismatch, readContents } from './contents.ts';
import { contentsFind, type Find, restoreFailure } from './finds.ts';

/** Above the ports of three nodes. */
const restoredPortOffset = 400;
const isServing = /Ctrl-C stops it/;

/** The commands `backup` and `restore`, with a snapshot that precedes a case. */
export class CaseBackup implements Disposable {
  readonly #cluster: BinraftCluster;
  readonly #directory: string = mkdtempSync(join(tmpdir(), 'binraft-oracle-'));

  constructor(cluster: BinraftCluster) {
    this.#cluster = cluster;
  }

  async takeSnapshot(): Promise<void> {
    await mustSucceed([...this.#command('backup'), '--snapshot']);
  }

  /** Brings the backup up to date, restores it, and compares the result with the primary's. */
  async restore(primary: Contents): Promise<readonly Find[]> {
    await mustSucceed(this.#command('backup'));
    const directory = join(this.#directory, 'restored');
    const port = String(this.#cluster.basePort + restoredPortOffset);
    const command = [...this.#command('restore'), '--into', directory, '--port', port];
    const finds: Find[] = [];
    await whileRunning(command, isServing, async (output) => {
      const find = isServing.test(output)
        ? await compareRestored(primary, directory)
        : { kind: restoreFailure, details: output.trim().split('\n') };
      if (find !== null) finds.push(find);
    });
    return finds;
  }

  #command(name: string): readonly string[] {
    const admin = `127.0.0.1:${this.#cluster.node('n1').adminPort}`;
    return [name, join(this.#directory, 'archive'), '--admin', admin];
  }

  [Symbol.dispose](): void {
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

export async function compareRestored(primary: Contents, directory: string): Promise<Find | null> {
  const root = await createConnection({
    socketPath: socketPathFor(directory),
    user: 'root',
    password: readFileSync(join(directory, 'root.password'), 'utf8').trim(),
  });
  root.on('error', () => undefined);
  const mismatch = firstMismatch(primary, await readContents(root).finally(() => root.end()));
  return mismatch && contentsFind('a restore differs', ['the primary', 'the restore'], mismatch);
}
