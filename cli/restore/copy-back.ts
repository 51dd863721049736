import type { RowDataPacket } from 'mysql2/promise';
import { utf8 } from '../../base/bytes.ts';
import type { Clock } from '../../base/clock.ts';
import { counted } from '../../base/counted.ts';
import { messageOf } from '../../base/errors.ts';
import { addressText } from '../../base/host.ts';
import { quoteName } from '../../base/quote-name.ts';
import { visibleLine } from '../../base/visible-text.ts';
import { checksumTable } from '../../mysql-bridge/consistency/compare/table-checksum.ts';
import { readColumns, type SqlAsk } from '../../mysql-bridge/consistency/compare/table-shape.ts';
import { swapSuffix } from '../../mysql-bridge/consumers/way-back.ts';
import { copySettingsSql } from '../../mysql-bridge/formats/rows/exact-values.ts';
import { refusalText } from '../../mysql-bridge/formats/schema/refused-form.ts';
import { isTableSql, type TableName } from '../../mysql-bridge/formats/sql/table-sql.ts';
import type { SqlRow } from '../../mysql-bridge/server/connection/sql-session.ts';
import { textOf } from '../../mysql-bridge/server/control/server-facts.ts';
import { SchemaReview } from '../../mysql-bridge/server/schema/schema-review.ts';
import { BackupError } from '../../node/backup/errors.ts';
import { connectToSqlPort } from '../client/sql-tls.ts';
import { readWayBack } from '../import/move/way-back-channel.ts';
import type { Terminal } from '../text/terminal.ts';
import { insertsOf, type RowSource } from './copy-rows.ts';
import type { SwapStatements, TableSwap } from './table-swap.ts';
import { copyDefinition, definitionOf, swapStatements } from './table-swap.ts';

/** A read-write port of the cluster, and an administrator. */
export interface CopyBackTarget {
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
  /** PEM: the authority that must have signed the node's certificate; null accepts any. */
  readonly authority: string | null;
}

interface CopyBackShell {
  readonly terminal: Terminal;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** How long the swap waits for transactions that use the table. Other sessions queue meanwhile. */
const lockSeconds = 10;

/**
 * Copies a table of a restored server into a schema of its own in the cluster, compares the two,
 * and only then swaps the copy with the live table. Rejects with RESTORE_REFUSED while the live
 * table is unchanged, and with RESTORE_INCOMPLETE once the swap has begun.
 */
export async function copyBack(
  live: TableName,
  { restored, target }: { readonly restored: RowSource; readonly target: CopyBackTarget },
  shell: CopyBackShell,
): Promise<void> {
  const shown = `${live.schema}.${live.name}`;
  if ((await statusOf(restored.ask, live)) === null)
    throw new BackupError('RESTORE_REFUSED', `there is no table ${shown} at this restore point`);
  await using session = await connect(target);
  const cluster = session.ask;
  const wayBack = await readWayBack(cluster).catch(() => null);
  const time = new Date(shell.clock.wallMs()).toISOString().replaceAll(/\D/g, '');
  const stamp = wayBack === null ? time : time + swapSuffix(live.schema, wayBack.schemas);
  const copy = { schema: `restoring_${stamp}`, name: live.name };
  const dropCopy = `DROP DATABASE IF EXISTS ${quoteName(copy.schema)}`;
  const isThere = (await statusOf(cluster, live)) !== null;
  const kept = isThere ? { schema: `replaced_${stamp}`, name: live.name } : null;
  const swap = { live, copy, kept };
  let statements: SwapStatements;
  try {
    await fillCopy(swap, { restored, cluster }, shell);
    await verifyCopy(swap, { restored: restored.ask, cluster }, shell.terminal);
    shell.signal.throwIfAborted();
    statements = await lockForSwap(swap, { restored: restored.ask, cluster });
  } catch (cause) {
    const left = await cluster('UNLOCK TABLES')
      .then(() => cluster(dropCopy))
      .then(
        () => '',
        () => ` Remove the unfinished copy with ${dropCopy}.`,
      );
    const message = `${shown} was not copied back, and is unchanged: ${messageOf(cause)}.${left}`;
    throw new BackupError('RESTORE_REFUSED', message, cause);
  }
  await runSwap([...statements.changes, 'UNLOCK TABLES', dropCopy], cluster);
  const { triggerCount } = statements;
  const triggers = triggerCount === 0 ? '' : `, with ${counted(triggerCount, 'trigger')}`;
  shell.terminal.line(`${visibleLine(shown)} is restored in the cluster${triggers}.`);
  if (kept !== null)
    shell.terminal.line(
      visibleLine(`The table that it replaced is kept as ${kept.schema}.${kept.name}.`),
    );
}

async function fillCopy(
  swap: TableSwap,
  { restored, cluster }: { readonly restored: RowSource; readonly cluster: SqlAsk },
  { terminal, signal }: CopyBackShell,
): Promise<void> {
  const { live, copy } = swap;
  await restored.ask(copySettingsSql);
  // An invisible primary key is copied like any other column. Older servers have no such keys.
  for (const ask of [restored.ask, cluster])
    await ask('/*!80030 SET SESSION show_gipk_in_create_table_and_information_schema = ON */');
  await cluster(`CREATE DATABASE ${quoteName(copy.schema)}`);
  await cluster(copyDefinition(await definitionOf(restored.ask, live), swap));
  const estimate = Number(textOf((await statusOf(restored.ask, live)) ?? {}, 'row_count'));
  let copied = 0;
  for await (const { sql, rows } of insertsOf(restored, live, copy)) {
    signal.throwIfAborted();
    await cluster(sql);
    copied += rows;
    terminal.progress(`copying ${live.schema}.${live.name}`, copied / Math.max(copied, estimate));
  }
}

type Servers = Parameters<typeof swapStatements>[1];

async function verifyCopy(
  { live, copy }: TableSwap,
  { restored, cluster }: Servers,
  terminal: Terminal,
): Promise<void> {
  const columns = await readColumns(restored, live);
  const [source, result] = await Promise.all([
    checksumTable(restored, live, { columns }),
    checksumTable(cluster, copy, { columns }),
  ]);
  if (source.text !== result.text)
    throw new Error(
      `the copy differs from the restored table (checksum ${result.text}, expected ${source.text})`,
    );
  terminal.line(
    `Verified ${counted(source.rows, 'row')}: the checksums of the copy and of the restored table are equal.`,
  );
}

/** Creates the schemas that the swap needs, and takes its locks. */
async function lockForSwap(swap: TableSwap, servers: Servers): Promise<SwapStatements> {
  const { live, copy, kept } = swap;
  const { restored, cluster } = servers;
  const [schema] = await restored(`SHOW CREATE DATABASE IF NOT EXISTS ${quoteName(live.schema)}`);
  const creation =
    kept === null ? textOf(schema, 'Create Database') : `CREATE DATABASE ${quoteName(kept.schema)}`;
  // Ids that were given out after the restore point must not be given out again.
  const next = textOf((await statusOf(cluster, live)) ?? {}, 'next_id');
  const own = textOf((await statusOf(cluster, copy)) ?? {}, 'next_id');
  if (next !== '' && own !== '' && BigInt(next) > BigInt(own))
    await cluster(
      `ALTER TABLE ${quoteName(copy.schema)}.${quoteName(copy.name)} AUTO_INCREMENT = ${next}`,
    );
  const statements = await swapStatements(swap, servers);
  await checkForms(statements.changes, live.schema, cluster);
  await cluster(creation);
  try {
    await cluster(statements.lock);
  } catch (thrown) {
    if (kept !== null) await cluster(`DROP DATABASE ${quoteName(kept.schema)}`);
    throw thrown;
  }
  return statements;
}

/** The swap creates triggers and foreign keys again, and must not be refused halfway. */
async function checkForms(
  changes: readonly string[],
  schema: string,
  cluster: SqlAsk,
): Promise<void> {
  const review = await SchemaReview.open(cluster);
  for (const sql of changes) {
    const form = await review.take({ text: utf8(sql), schema });
    if (form !== null) throw new Error(refusalText(form));
  }
  await cluster(`SET lock_wait_timeout = ${lockSeconds}`);
}

async function runSwap(statements: readonly string[], cluster: SqlAsk): Promise<void> {
  for (const [at, sql] of statements.entries()) {
    try {
      await cluster(sql);
    } catch (cause) {
      const left = ['SET SESSION foreign_key_checks = OFF', ...statements.slice(at)];
      const message = `the swap was interrupted: ${messageOf(cause)}. The verified copy is in the cluster. Check whether the second of these statements took effect, and run the rest:\n${left.join(';\n')};`;
      throw new BackupError('RESTORE_INCOMPLETE', message, cause);
    }
  }
}

/** Null if there is no such base table. */
async function statusOf(ask: SqlAsk, table: TableName): Promise<SqlRow | null> {
  const [row] = await ask(`SELECT TABLE_ROWS AS row_count, AUTO_INCREMENT AS next_id
    FROM information_schema.TABLES WHERE ${isTableSql(table)} AND TABLE_TYPE = 'BASE TABLE'`);
  return row ?? null;
}

async function connect({
  authority,
  host,
  port,
  user,
  password,
}: CopyBackTarget): Promise<AsyncDisposable & { readonly ask: SqlAsk }> {
  const connection = await connectToSqlPort(
    {
      host,
      port,
      user,
      password,
      supportBigNumbers: true,
      bigNumberStrings: true,
      // Otherwise the driver searches each statement for placeholders.
      queryFormat: (sql) => sql,
    },
    authority,
  ).catch((cause: unknown) => {
    const message = `cannot log in as ${user} at ${addressText(host, port)}: ${messageOf(cause)}`;
    throw new BackupError('RESTORE_REFUSED', message, cause);
  });
  // A lost connection fails the next statement.
  connection.on('error', () => undefined);
  const ask: SqlAsk = async (sql) => {
    const [rows] = await connection.query<RowDataPacket[]>(sql);
    return Array.isArray(rows) ? rows : [];
  };
  await ask(
    `${copySettingsSql}, autocommit = ON, information_schema_stats_expiry = 0, lock_wait_timeout = ${lockSeconds}`,
  );
  return { ask, [Symbol.asyncDispose]: () => Promise.resolve(connection.destroy()) };
}
