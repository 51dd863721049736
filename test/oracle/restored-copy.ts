import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SystemClock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { RestorePlan } from '../../cli/restore/plan-restore.ts';
import type { Restoration } from '../../cli/restore/restoration.ts';
import { logIndex } from '../../raft/core/types.ts';
import type { BinraftCluster } from '../support/binraft-cluster.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { compareRestored } from './case-backup.ts';
import type { Contents } from './contents.ts';
import { type Find, restoreFailure } from './finds.ts';
import { type Program, terminalInto } from './program.ts';

/** Above the ports of three nodes, and of the restore in `case-backup.ts`. */
const portOffset = 410;
const clock = new SystemClock();
const { signal } = new AbortController();

/**
 * A backup, and a server that is restored from it. After each case the backup copies the new log,
 * and the restore goes on to its end, as in a backup's proof. That server never sees the primary.
 */
export class RestoredCopy implements AsyncDisposable {
  readonly #cluster: BinraftCluster;
  readonly #program: Program;
  readonly #directory: string = mkdtempSync(join(tmpdir(), 'binraft-oracle-'));
  readonly #output: string[] = [];
  readonly #shell = { terminal: terminalInto(this.#output), clock, findMySql: testInstallation };
  #restored: Restoration | null = null;
  #reached = 0;

  private constructor(cluster: BinraftCluster, program: Program) {
    this.#cluster = cluster;
    this.#program = program;
  }

  /** Begins with a new snapshot. */
  static async start(cluster: BinraftCluster, program: Program): Promise<RestoredCopy> {
    await using stack = new AsyncDisposableStack();
    const copy = stack.use(new RestoredCopy(cluster, program));
    await copy.#restoreSnapshot();
    stack.move();
    return copy;
  }

  /** Replays what has committed since the last call. After a failure, the copy is useless. */
  async check(primary: Contents): Promise<Find | null> {
    this.#output.length = 0;
    try {
      const { backup, source, last } = await this.#backUp({ takesSnapshot: false });
      const { record } = await this.#program.ledgerAt(backup, logIndex(this.#reached));
      const from = { index: record.settled.index, ledger: this.#program.encodeBefore(record) };
      await this.#restored?.advance(source, from);
      this.#reached = last;
      return await compareRestored(primary, this.#restoredDirectory);
    } catch (thrown) {
      return { kind: restoreFailure, details: [...this.#output, ...messageOf(thrown).split('\n')] };
    }
  }

  async #restoreSnapshot(): Promise<void> {
    const { source, last } = await this.#backUp({ takesSnapshot: true });
    const place = { directory: this.#restoredDirectory, port: this.#cluster.basePort + portOffset };
    this.#restored = await this.#program.restore(source, place, this.#shell, signal);
    this.#reached = last;
  }

  get #restoredDirectory(): string {
    return join(this.#directory, 'restored');
  }

  async #backUp({ takesSnapshot }: { readonly takesSnapshot: boolean }): Promise<RestorePlan> {
    const { openStore, runBackup, runSnapshot, planFromStore } = this.#program;
    const admin = { host: '127.0.0.1', port: this.#cluster.node('n1').adminPort };
    const store = await openStore(join(this.#directory, 'archive'), {});
    const takeSnapshot = takesSnapshot ? () => runSnapshot(admin, null, this.#shell) : undefined;
    await runBackup({ store, admin, isFollowed: false, takeSnapshot }, this.#shell, signal);
    return await planFromStore(store, { kind: 'end' }, {});
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#restored?.[Symbol.asyncDispose]();
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
