import type { ChildProcess } from 'node:child_process';
import { closeSync, mkdirSync, openSync } from 'node:fs';
import { join } from 'node:path';
import type { RowDataPacket } from 'mysql2/promise';
import { messageOf } from '../../../base/errors.ts';
import { type Check, simpleCheck } from '../../../cli/fault-test/checks/check.ts';
import { servingLeader } from '../../../cli/scratch/serving-leader.ts';
import { eventually } from '../../support/eventually.ts';
import {
  behindMsMax,
  completeUntilMs,
  followWithBackup,
  promisedUntil,
} from '../../support/following-backup.ts';
import { kill } from '../../support/processes.ts';
import { connectRoot } from '../../support/root-connection.ts';
import { mustSucceed, whileRunning } from '../../support/run-command.ts';
import { Workload, type WriteHistory } from '../../support/workload.ts';
import { faultsDatabase } from '../load/accounts.ts';
import { appSession, nodeOf } from '../nemesis/sql-faults.ts';
import type { RunningSite } from '../site/start-site.ts';
import { contentDifferences, contentsOf } from './node-contents.ts';

// A backup follows the cluster through all faults. At the end a table is dropped, the leader dies,
// and all nodes are destroyed under load. The backup alone must restore both the state before the
// drop and the final state.

const lastWrites = `${faultsDatabase}.last_writes`;
/** The backup of a long run takes minutes to verify and to restore. */
const patiently = { timeoutMs: 20 * 60_000 };

export class BackupTrial implements Disposable {
  readonly #site: RunningSite;
  readonly #directory: string;
  readonly #backup: string;
  readonly #port: number;
  readonly #isTimed: boolean;
  readonly #following: ChildProcess;

  /** `port` and the next one are for restored servers. Only a timed run checks the backup's lag. */
  constructor(
    site: RunningSite,
    { directory: scratch, port, isTimed }: { directory: string; port: number; isTimed: boolean },
  ) {
    this.#site = site;
    this.#directory = scratch;
    this.#backup = join(scratch, 'archive');
    this.#port = port;
    this.#isTimed = isTimed;
    mkdirSync(scratch, { recursive: true });
    const log = openSync(join(scratch, 'backup.log'), 'a');
    this.#following = followWithBackup(this.#backup, site.asking(site.nodes[0]?.id ?? ''), log);
    closeSync(log);
  }

  /** The cluster must be idle, and is destroyed. */
  async conclude(): Promise<Check> {
    const found = await this.#destroyAndRestore().catch((thrown: unknown) => ({
      summary: 'it could not be tried',
      violations: [messageOf(thrown)],
    }));
    return simpleCheck({ group: 'convergence', name: 'backup', ...found });
  }

  [Symbol.dispose](): void {
    this.#following.kill('SIGKILL');
  }

  async #destroyAndRestore(): Promise<Pick<Check, 'summary' | 'violations'>> {
    const site = this.#site;
    const { id } = await servingLeader(site);
    const atRest = { id, contents: await contentsOf(nodeOf(site, id)) };
    const dropped = await this.#dropTable(id);
    const { history, destroyedMs } = await this.#destroyUnderLoad(id);
    const untilMs = await completeUntilMs(this.#backup);
    const behindMs = destroyedMs - untilMs;

    await mustSucceed(['backup', 'verify', this.#backup], patiently);
    const contents = await this.#restored(
      'drop',
      ['--before', `DROP TABLE ${dropped}`],
      contentsOf,
    );
    const ids = await this.#restored('end', [], lastWritesOf);
    const wrong = [...promisedUntil(history, untilMs).outcomes].filter(
      ([written, outcome]) => outcome !== 'unknown' && ids.has(written) !== (outcome === 'acked'),
    );
    return {
      summary:
        `${contents.checksums.length} tables as before DROP TABLE ${dropped}; ` +
        `${ids.size} of ${history.count('acked')} last writes, ${behindMs} ms behind`,
      violations: [
        ...contentDifferences(atRest, { id: 'the restore', contents }),
        ...wrong.map(([written, outcome]) => `the restore is wrong about ${written}, ${outcome}`),
        ...(!this.#isTimed || behindMs <= behindMsMax
          ? []
          : [`the backup was ${behindMs} ms behind`]),
      ],
    };
  }

  /** Drops a table that predates the load and that no workload drops. Returns its name. */
  async #dropTable(leader: string): Promise<string> {
    const app = await appSession(this.#site, leader);
    try {
      const [[oldest]] = await app.query<RowDataPacket[]>(
        `SELECT CONCAT(table_schema, '.', table_name) AS name FROM information_schema.tables
          WHERE table_schema = '${faultsDatabase}' ORDER BY create_time, table_name LIMIT 1`,
      );
      const name = String(oldest?.['name']);
      await app.query(`DROP TABLE ${name}`);
      await app.query(`CREATE TABLE ${lastWrites} (id VARCHAR(40) PRIMARY KEY, writer_note TEXT)`);
      return name;
    } finally {
      app.destroy();
    }
  }

  async #destroyUnderLoad(leader: string): Promise<{ history: WriteHistory; destroyedMs: number }> {
    const site = this.#site;
    await using writers = new Workload({
      ports: site.nodes.map(({ readWritePort }) => readWritePort),
      hosts: site.nodes.map(({ host }) => host),
      user: site.appUser,
      password: site.appPassword,
      writers: 4,
      table: lastWrites,
    });
    kill(site.nodePid(leader) ?? Number.NaN, 'SIGKILL');
    await writers.progress(100);
    const failedOverMs = Date.now();
    await eventually(
      async () => (await completeUntilMs(this.#backup)) > failedOverMs || null,
      'the backup follows the new leader',
    );
    await writers.progress(1000);
    const destroyedMs = Date.now();
    await Promise.all(site.nodes.map(({ id }) => site.destroy(id)));
    this[Symbol.dispose]();
    return { history: await writers.stop(), destroyedMs };
  }

  /** Runs `binraft restore`, and reads its server as that of a node. */
  async #restored<Found>(
    name: string,
    until: readonly string[],
    read: (node: { readonly directory: string }) => Promise<Found>,
  ): Promise<Found> {
    const directory = join(this.#directory, name);
    const into = ['--into', join(directory, 'mysql'), '--port', String(this.#port)];
    const found: Found[] = [];
    const running = /Ctrl-C stops it/;
    const { status, output } = await whileRunning(
      ['restore', this.#backup, ...into, ...until],
      running,
      async (said) => {
        if (running.test(said)) found.push(await read({ directory }));
      },
      patiently,
    );
    if (status !== 0 || found[0] === undefined) throw new Error(`the restore failed: ${output}`);
    return found[0];
  }
}

async function lastWritesOf(node: { readonly directory: string }): Promise<ReadonlySet<string>> {
  await using root = await connectRoot(node);
  const [rows] = await root.query<RowDataPacket[]>(`SELECT id FROM ${lastWrites}`);
  return new Set(rows.map((row) => String(row['id'])));
}
