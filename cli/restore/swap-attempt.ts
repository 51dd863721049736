import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../base/clock.ts';
import { counted } from '../../base/counted.ts';
import { quoteName } from '../../base/quote-name.ts';
import { visibleLine } from '../../base/visible-text.ts';
import type { SqlAsk } from '../../mysql-bridge/consistency/compare/table-shape.ts';
import { swapSuffix } from '../../mysql-bridge/consumers/way-back.ts';
import { ErrorNumber } from '../../mysql-bridge/formats/protocol/error-numbers.ts';
import { copySettingsSql } from '../../mysql-bridge/formats/rows/exact-values.ts';
import {
  isTableSql,
  nameOf,
  type TableName,
  tableSql,
} from '../../mysql-bridge/formats/sql/table-sql.ts';
import { textOf } from '../../mysql-bridge/server/control/server-facts.ts';
import { floatDefaults } from '../import/move/counters.ts';
import { readWayBack } from '../import/move/way-back-channel.ts';
import { errorNumber } from '../scratch/sql-target.ts';
import type { Terminal } from '../text/terminal.ts';
import { copyRows, type RowSource } from './copy-rows.ts';
import { type ReadLaterLog, writesTo } from './later-writes.ts';
import { progressTable, runSwap, type SwapPlan, writeJournal } from './swap-journal.ts';
import { lockTimeoutSql } from './swap-session.ts';
import { alterSql, swapSteps } from './swap-steps.ts';
import {
  checkChildren,
  checkForms,
  checkNames,
  checkParents,
  compareRows,
  tryDefinitions,
} from './swap-trials.ts';
import {
  copyDefinition,
  definitionOf,
  describeTable,
  keysIn,
  readSwapFacts,
  type SwapFacts,
  type SwapServers,
  type TableSwap,
  tableTypeOf,
} from './table-swap.ts';

export interface CopyBackRequest {
  /** Spelled as the servers store them, and each only once. */
  readonly tables: readonly TableName[];
  readonly isLowerCase: boolean;
  readonly restored: RowSource;
  /** The GTIDs of the restore point. */
  readonly point: string;
  readonly readLaterLog: ReadLaterLog;
  /** The transaction that the user has named as the one to undo. It needs no consent. */
  readonly mistake: string | null;
  /** Either consent to undo any later writes, or a way to ask for it. */
  readonly consent: 'given' | ((question: string) => Promise<boolean>);
}

interface AttemptShell {
  readonly terminal: Terminal;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** How long the search for new orphans may keep the tables locked. */
const recheckSeconds = 30;

/** One try at a copy-back, up to its last change. The journal has what is needed to clean up. */
export class SwapAttempt {
  plan: SwapPlan | null = null;
  hasBegunSwap = false;
  readonly #request: CopyBackRequest;
  readonly #servers: SwapServers;
  readonly #shell: AttemptShell;
  #facts: readonly SwapFacts[] = [];
  /** The tables whose writes can make orphans: these, their parents, and their children. */
  #related: readonly TableName[] = [];
  /** The transactions since the restore point; null if the log has a gap. */
  #later: { undone: number; related: number } | null = { undone: 0, related: 0 };
  /** How many later transactions the user knows of; null: an unknown number. */
  #accepted: number | null = 0;

  constructor(request: CopyBackRequest, cluster: SqlAsk, shell: AttemptShell) {
    this.#request = request;
    this.#servers = { cluster, restored: request.restored.ask };
    this.#shell = shell;
  }

  /** What is quick to find comes before the copying, which can take hours. */
  async run(): Promise<void> {
    const { cluster, restored } = this.#servers;
    await restored(
      `${copySettingsSql} /*!80030 , show_gipk_in_create_table_and_information_schema = ON */`,
    );
    const plan = await this.#makePlan();
    this.plan = plan;
    await writeJournal(cluster, plan);
    await this.#createCopies();
    await checkForms(plan, cluster);
    await cluster(lockTimeoutSql);
    await checkNames(this.#facts, cluster);
    await tryDefinitions(this.#facts, this.#servers);
    await this.#countLater();
    await this.#getConsent();
    for (const table of this.#facts) await this.#fill(table);
    await checkParents(this.#facts, this.#servers);
    await this.#createSchemas();
    while (!(await this.#lock())) await cluster('UNLOCK TABLES');
    await this.#keepCounters();
    this.#shell.terminal.line('… swapping');
    this.hasBegunSwap = true;
    await runSwap(cluster, plan);
    await cluster('UNLOCK TABLES');
  }

  async #makePlan(): Promise<SwapPlan> {
    const { cluster, restored } = this.#servers;
    const { swaps, stamp } = await this.#nameSwaps();
    this.#facts = await readSwapFacts(swaps, this.#servers);
    const children = distinct(
      this.#facts.flatMap((one) => one.childKeys.map(({ child }) => child)),
    );
    const parents = await Array.fromAsync(swaps, async ({ live }) =>
      keysIn(await definitionOf(restored, live), live).map(({ parent }) => parent),
    );
    this.#related = [...this.#request.tables, ...children, ...parents.flat()];
    const defaults = new Map<string, readonly string[]>();
    for (const child of children)
      defaults.set(tableSql(child), await floatDefaults(cluster, child));
    return {
      ...swapSteps(this.#facts, stamp, defaults),
      point: this.#request.point,
      swaps: await Array.fromAsync(this.#facts, async ({ live, copy, kept, triggers }) => {
        return { live, copy, kept, triggers, description: await describeTable(restored, live) };
      }),
      children: await Array.fromAsync(children, async (table) => {
        return { table, description: await describeTable(cluster, table) };
      }),
    };
  }

  /** Each schema of the tables gets two new ones, which are named after a time. */
  async #nameSwaps(): Promise<{ readonly swaps: readonly TableSwap[]; readonly stamp: string }> {
    const { cluster, restored } = this.#servers;
    const wayBack = await readWayBack(cluster).catch(() => null);
    const rows = await cluster('SELECT SCHEMA_NAME AS name FROM information_schema.SCHEMATA');
    const taken = rows.map((row) => textOf(row, 'name')).join();
    let ms = this.#shell.clock.wallMs();
    const newStamp = (): string => {
      const stamp = new Date(ms++).toISOString().replaceAll(/\D/g, '');
      return taken.includes(stamp) ? newStamp() : stamp;
    };
    const stamps = new Map<string, string>();
    const swaps = await Array.fromAsync(this.#request.tables, async (live) => {
      if ((await tableTypeOf(restored, live)) !== 'BASE TABLE')
        throw new Error(`there is no table ${nameOf(live)} at this restore point`);
      const suffix = wayBack === null ? '' : swapSuffix(live.schema, wayBack.schemas);
      const stamp = stamps.getOrInsertComputed(live.schema, newStamp) + suffix;
      const isThere = (await tableTypeOf(cluster, live)) === 'BASE TABLE';
      const kept = isThere ? { ...live, schema: `replaced_${stamp}` } : null;
      return { live, copy: { ...live, schema: `restoring_${stamp}` }, kept };
    });
    return { swaps, stamp: newStamp() };
  }

  async #createCopies(): Promise<void> {
    const { cluster, restored } = this.#servers;
    for (const swap of this.#facts) {
      await cluster(`CREATE DATABASE IF NOT EXISTS ${quoteName(swap.copy.schema)}`);
      await cluster(copyDefinition(await definitionOf(restored, swap.live), swap, this.#facts));
      const defaults = await floatDefaults(restored, swap.live);
      if (defaults.length > 0) await cluster(alterSql(swap.copy, defaults));
    }
  }

  async #fill(swap: TableSwap): Promise<void> {
    const { terminal, signal } = this.#shell;
    const { cluster, restored } = this.#servers;
    const estimate = Number(await statusOf(restored, swap.live, 'TABLE_ROWS'));
    await copyRows(swap, { source: this.#request.restored, cluster }, (copied) => {
      signal.throwIfAborted();
      terminal.progress(`copying ${nameOf(swap.live)}`, copied / Math.max(copied, estimate));
    });
    const rows = counted(await compareRows(swap, this.#servers), 'row');
    terminal.line(
      `Verified ${rows}: the checksums of the copy and of the restored table are equal.`,
    );
  }

  async #createSchemas(): Promise<void> {
    const { cluster, restored } = this.#servers;
    for (const { live, kept } of this.#facts) {
      const [row] = await restored(`SHOW CREATE DATABASE IF NOT EXISTS ${quoteName(live.schema)}`);
      await cluster(
        kept === null
          ? textOf(row, 'Create Database')
          : `CREATE DATABASE IF NOT EXISTS ${quoteName(kept.schema)}`,
      );
    }
  }

  /** Checks under the lock what may have changed. False if the user must be asked again. */
  async #lock(): Promise<boolean> {
    const { cluster } = this.#servers;
    await this.#countLater();
    await this.#getConsent();
    const checked = this.#later?.related;
    await checkChildren(this.#facts, cluster);
    await this.#countLater();
    this.#shell.signal.throwIfAborted();
    const tables = this.#facts.flatMap(({ live, copy, kept, childKeys }) => [
      ...(kept === null ? [copy] : [live, copy]),
      ...childKeys.map(({ child }) => child),
    ]);
    const locks = distinct([...tables, progressTable]).map((one) => `${tableSql(one)} WRITE`);
    await cluster(`LOCK TABLES ${locks.join(', ')}`);
    await this.#countLater();
    if (this.#request.consent === 'given') await this.#getConsent();
    if (!this.#isAccepted) return false;
    if (!isDeepStrictEqual(await readSwapFacts(this.#facts, this.#servers), this.#facts))
      throw new Error('a trigger or a constraint was changed meanwhile. Run the command again');
    await checkNames(this.#facts, cluster);
    if (this.#later === null) await checkChildren(this.#facts, cluster);
    else if (this.#later.related !== checked) await this.#recheckChildren();
    return true;
  }

  async #recheckChildren(): Promise<void> {
    const hint = `/*+ MAX_EXECUTION_TIME(${recheckSeconds * 1000}) */`;
    await checkChildren(this.#facts, this.#servers.cluster, hint).catch((thrown: unknown) => {
      if (errorNumber(thrown) !== ErrorNumber.queryTimeout) throw thrown;
      throw new Error(
        `the search for new orphans would lock the tables for more than ${recheckSeconds} seconds. Stop the writes to them and to their parents and children, and run the command again`,
      );
    });
  }

  get #replaced(): readonly TableName[] {
    return this.#facts.filter(({ kept }) => kept !== null).map(({ live }) => live);
  }

  async #countLater(): Promise<void> {
    const { readLaterLog, mistake, isLowerCase } = this.#request;
    const [later, replaced] = [this.#later, this.#replaced];
    if (later === null || replaced.length === 0) return;
    const isWhole = await readLaterLog((transaction) => {
      if (!writesTo(transaction, this.#related, isLowerCase)) return;
      later.related += 1;
      if (transaction.gtid !== mistake && writesTo(transaction, replaced, isLowerCase))
        later.undone += 1;
    });
    if (!isWhole) this.#later = null;
  }

  get #isAccepted(): boolean {
    return this.#accepted === (this.#later?.undone ?? null);
  }

  async #getConsent(): Promise<void> {
    if (this.#isAccepted) return;
    const { consent, mistake } = this.#request;
    const count = this.#later?.undone ?? null;
    const shown = this.#replaced.map(nameOf).join(', ');
    const what =
      count === null
        ? `any later transactions on ${shown}, which the logs of the backup and the cluster do not suffice to count`
        : `${counted(count, 'later transaction')} on ${shown}${mistake === null ? '' : ', besides the one that the restore stops before'}`;
    this.#shell.terminal.line(visibleLine(`The swap undoes ${what}.`));
    if (consent !== 'given' && !(await consent('Go on?')))
      throw new Error(`the swap would undo ${what}. To accept that, give --yes`);
    this.#accepted = count;
  }

  /** Ids that were given out after the restore point must not be given out again. */
  async #keepCounters(): Promise<void> {
    const { cluster, restored } = this.#servers;
    for (const { live, copy } of this.#facts) {
      const next = await statusOf(cluster, live, 'AUTO_INCREMENT');
      const own = await statusOf(cluster, copy, 'AUTO_INCREMENT');
      if (next === '' || own === '' || BigInt(next) <= BigInt(own)) continue;
      const defaults = await floatDefaults(restored, live);
      await cluster(alterSql(copy, [`AUTO_INCREMENT = ${next}`, ...defaults]));
    }
  }
}

async function statusOf(ask: SqlAsk, table: TableName, column: string): Promise<string> {
  const sql = `SELECT ${column} AS value FROM information_schema.TABLES WHERE ${isTableSql(table)}`;
  return textOf((await ask(sql))[0], 'value');
}

export function distinct(tables: readonly TableName[]): readonly TableName[] {
  return [...new Map(tables.map((table) => [tableSql(table), table])).values()];
}
