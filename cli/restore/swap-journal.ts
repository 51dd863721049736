import { quoteName } from '../../base/quote-name.ts';
import type { SqlAsk } from '../../mysql-bridge/consistency/compare/table-shape.ts';
import {
  isTableSql,
  nameOf,
  type TableName,
  tableSql,
} from '../../mysql-bridge/formats/sql/table-sql.ts';
import { textOf } from '../../mysql-bridge/server/control/server-facts.ts';
import { BackupError } from '../../node/backup/errors.ts';
import type { SwapStep, SwapSteps } from './swap-steps.ts';
import { describeTable, type ShownTrigger, type TableSwap, triggersOf } from './table-swap.ts';

// A swap writes its plan and its progress into the cluster, so that any later run can finish or
// undo it, from any host and after a failover. All of this needs the lock of `swap-session.ts`.

/** A name of this form is not sent to the old server of a move. */
export const journalSchema = 'restoring_00000000000000000_local';
/** A view, because its definer shows who has written the statements that a later run executes. */
const planView = { schema: journalSchema, name: 'plan' };
/** It has a row while the preparations or changes are under way. */
export const progressTable: TableName = { schema: journalSchema, name: 'progress' };

export interface SwapPlan extends SwapSteps {
  /** The GTIDs of the restore point. */
  readonly point: string;
  /** Each table with what `describeTable` and `triggersOf` must give for it afterwards. */
  readonly swaps: readonly (TableSwap & {
    readonly description: string;
    readonly triggers: readonly ShownTrigger[];
  })[];
  readonly children: readonly { readonly table: TableName; readonly description: string }[];
}

export interface SettledSwap {
  readonly plan: SwapPlan;
  readonly outcome: 'finished' | 'undone';
  /** The tables of a finished swap whose definitions are not as planned. */
  readonly differing: readonly string[];
}

export async function hasJournal(cluster: SqlAsk): Promise<boolean> {
  const sql = `SELECT 1 FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = '${journalSchema}'`;
  return (await cluster(sql)).length > 0;
}

/** Comes before anything else that a swap creates. */
export async function writeJournal(cluster: SqlAsk, plan: SwapPlan): Promise<void> {
  const text = Buffer.from(JSON.stringify(plan)).toString('base64');
  await cluster(`CREATE DATABASE ${journalSchema}`);
  await cluster(`CREATE TABLE ${tableSql(progressTable)} (id INT PRIMARY KEY, done INT NOT NULL)`);
  await cluster(`CREATE VIEW ${tableSql(planView)} AS SELECT '${text}' AS text`);
}

/** The session must have locked the tables, and `progressTable`. */
export async function runSwap(cluster: SqlAsk, plan: SwapPlan): Promise<void> {
  await cluster(`INSERT INTO ${tableSql(progressTable)} VALUES (1, 0)`);
  for (const step of plan.preparations) await take(cluster, step);
  await change(cluster, plan, 0);
}

/**
 * Finishes the swap in the journal if its first change has taken effect, and otherwise takes back
 * its preparations. Null if there is no plan. `removeJournal` must follow.
 */
export async function settleSwap(cluster: SqlAsk): Promise<SettledSwap | null> {
  const plan = await readPlan(cluster);
  if (plan === null) return null;
  const [progress] = await cluster(`SELECT done FROM ${tableSql(progressTable)}`);
  if (progress === undefined) return { plan, outcome: 'undone', differing: [] };
  const noted = Number(textOf(progress, 'done'));
  const next = plan.changes[noted];
  const done = next !== undefined && (await isDone(cluster, next)) ? noted + 1 : noted;
  if (done === 0) {
    for (const step of plan.preparations) if (await isDone(cluster, step)) await cluster(step.undo);
    await cluster(`DELETE FROM ${tableSql(progressTable)}`);
    return { plan, outcome: 'undone', differing: [] };
  }
  if (done > noted) await note(cluster, done);
  await change(cluster, plan, done);
  return { plan, outcome: 'finished', differing: await differingTables(cluster, plan) };
}

/** Drops the schemas that the swap no longer needs, and then its journal. */
export async function removeJournal(cluster: SqlAsk, settled: SettledSwap | null): Promise<void> {
  const unneeded = (settled?.plan.swaps ?? []).flatMap(({ copy, kept }) =>
    kept !== null && settled?.outcome === 'undone' ? [copy.schema, kept.schema] : [copy.schema],
  );
  for (const schema of new Set([...unneeded, journalSchema]))
    await cluster(`DROP DATABASE IF EXISTS ${quoteName(schema)}`);
}

async function readPlan(cluster: SqlAsk): Promise<SwapPlan | null> {
  const [view] = await cluster(`SELECT DEFINER AS definer, CURRENT_USER() AS account
    FROM information_schema.VIEWS WHERE ${isTableSql(planView)}`);
  if (view === undefined) return null;
  if (textOf(view, 'definer') !== textOf(view, 'account'))
    throw new BackupError(
      'RESTORE_REFUSED',
      `the schema ${journalSchema} holds an unfinished copy-back of the account ${textOf(view, 'definer')}: run the command with --user as that account`,
    );
  const [row] = await cluster(`SELECT text FROM ${tableSql(planView)}`);
  return JSON.parse(Buffer.from(textOf(row, 'text'), 'base64').toString()) as SwapPlan;
}

async function change(cluster: SqlAsk, { changes }: SwapPlan, done: number): Promise<void> {
  for (const [at, step] of changes.entries().drop(done)) {
    await take(cluster, step);
    await note(cluster, at + 1);
  }
}

async function note(cluster: SqlAsk, done: number): Promise<void> {
  await cluster(`UPDATE ${tableSql(progressTable)} SET done = ${done}`);
}

export async function take(cluster: SqlAsk, { statements }: SwapStep): Promise<void> {
  for (const sql of statements) await cluster(sql);
}

async function isDone(cluster: SqlAsk, { isDoneSql }: SwapStep): Promise<boolean> {
  return (await cluster(`SELECT 1 FROM DUAL WHERE ${isDoneSql}`)).length > 0;
}

async function differingTables(cluster: SqlAsk, plan: SwapPlan): Promise<readonly string[]> {
  const differing: TableName[] = [];
  for (const { live, description, triggers } of plan.swaps) {
    const hasTriggers =
      JSON.stringify(await triggersOf(cluster, live)) === JSON.stringify(triggers);
    if (!hasTriggers || (await describeTable(cluster, live)) !== description) differing.push(live);
  }
  for (const { table, description } of plan.children)
    if ((await describeTable(cluster, table)) !== description) differing.push(table);
  return differing.map(nameOf);
}
