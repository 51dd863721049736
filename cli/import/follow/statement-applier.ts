import { schemaObjectsSql } from '../../../mysql-bridge/formats/sql/object-kinds.ts';
import { tableSql } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import { queryOf } from '../../../mysql-bridge/replication/replay/built-events.ts';
import { loggedZoneOf } from '../../../mysql-bridge/replication/replay/settings/row-settings.ts';
import { prepareStatement } from '../../../mysql-bridge/replication/replay/statements/prepare-statement.ts';
import { MySqlServerError } from '../../../mysql-bridge/server/errors.ts';
import { versionNumber } from '../../../mysql-bridge/server/mysql-version.ts';
import type { Definers } from '../core/accounts.ts';
import type { FindingList } from '../core/findings.ts';
import { literal } from '../move/sql.ts';
import { upgradeRisks } from '../upgrade-risks.ts';
import type { WriteWatch } from '../watch/write-watch.ts';
import { adaptDdl } from './adapt-ddl.ts';
import type { AttemptSession } from './attempt-session.ts';
import type { BinlogFacts } from './check-source.ts';
import { classifyStatement, type FollowedDdl } from './classify-statement.ts';
import { applyDdlOnce } from './ddl-applier.ts';
import { removedBy } from './ddl-effects.ts';
import type { FollowProgress } from './follow-progress.ts';
import { isSameTransaction, type SkipRule, type SourceTransaction } from './follow-state.ts';
import { FollowStop } from './interruptions.ts';
import type { RowApplier } from './row-applier.ts';
import { ddlSessionSql } from './session-sql.ts';
import { inClusterZone } from './system-zone.ts';

/** What one attempt applies events with. */
export interface ApplierParts {
  readonly writer: AttemptSession;
  /** Reads the definitions around a DDL statement. */
  readonly reader: AttemptSession;
  readonly rows: RowApplier;
  readonly progress: FollowProgress;
  readonly facts: BinlogFacts;
  /** The result of `findSystemZone`. */
  readonly systemZone: string | null;
  readonly applierVersion: number;
  readonly definers: Definers;
  readonly findings: FindingList;
  /** Is awaited before a schema is created. */
  readonly claimSchema: (name: string) => Promise<void>;
  readonly watch: Pick<WriteWatch, 'obstacle'>;
}

export interface SourceStatement {
  readonly event: Buffer;
  /** The table map that directly follows it. */
  readonly tableMap: Buffer | null;
  readonly transaction: SourceTransaction;
  readonly sourceVersion: string;
}

/** Applies a statement that the binlog has as text, or returns the rule that skips it. */
export async function applyStatement(
  statement: SourceStatement,
  parts: ApplierParts,
): Promise<SkipRule | null> {
  const { progress, findings, definers, applierVersion, systemZone } = parts;
  const { sourceVersion, tableMap } = statement;
  const logged = inClusterZone(statement.event, systemZone);
  const event = Buffer.from(
    prepareStatement(logged, {
      sourceVersion: versionNumber(sourceVersion),
      applierVersion,
      tableMap,
    }),
  );
  const ddl = classifyStatement(event, progress.scope);
  if (typeof ddl === 'string') return ddl;
  const { what, schema, sql, target } = ddl;
  const variables = queryOf(event).statusVariables;
  const { refusal, notes } = adaptDdl(ddl, { variables, sourceVersion, definers });
  const { missing, schemas } = progress.state;
  if (refusal !== null) {
    progress.update({ missing: [...missing, { kind: 'missing', what, why: refusal }] });
    return 'not imported';
  }
  const risks = upgradeRisks(sql, sourceVersion, applierVersion);
  for (const why of [...notes, ...risks]) findings.note(what, why);
  await define(ddl, { ...statement, event }, parts);
  progress.noteUnverified();
  if (target.kind === 'schema') {
    const others = schemas.filter((name) => name !== schema);
    progress.update({ schemas: sql.word(0) === 'drop' ? others : [...others, schema] });
  }
  return null;
}

async function define(
  ddl: FollowedDdl,
  { event, transaction }: SourceStatement,
  parts: ApplierParts,
): Promise<void> {
  const { writer, reader, rows, progress, facts, systemZone } = parts;
  const { scope } = progress;
  const { pending } = progress.state;
  if (rows.isInTransaction || (pending !== null && !isSameTransaction(pending, transaction))) {
    const reason = `the source has changed ${ddl.what} while another change was unfinished`;
    throw new FollowStop(reason, 'Wait until its schema changes are complete', 'copy');
  }
  if (systemZone === null && loggedZoneOf(queryOf(event).statusVariables) === 'SYSTEM') {
    const reason = `a change of ${ddl.what} depends on the time zone of the source's host, which the cluster does not know`;
    throw new FollowStop(reason, "Load that host's time zones with mysql_tzinfo_to_sql", 'resume');
  }
  const zone = facts.zone === 'SYSTEM' ? (systemZone ?? facts.zone) : facts.zone;
  await rows.commit();
  await applyDdlOnce(ddl, {
    writer,
    reader,
    scope,
    sessionSql: ddlSessionSql(event, { ...facts, zone }),
    earlier: pending?.fingerprint ?? null,
    announce: async (fingerprint) => {
      if (!scope.hasSchema(ddl.schema)) await parts.claimSchema(ddl.schema);
      progress.update({ pending: { ...transaction, fingerprint } });
      await rows.commit();
      await checkRemovable(ddl, parts);
    },
  });
  rows.forgetDefinitions();
}

/** The statement is pending by now, so it counts as applied when the operator has run it. */
async function checkRemovable(ddl: FollowedDdl, { watch, reader }: ApplierParts): Promise<void> {
  for (const object of removedBy(ddl)) {
    // DDL would wait for a transaction that is still writing, and then remove its rows.
    if (object.kind === 'table')
      await reader
        .change([`LOCK TABLES ${tableSql(object)} READ`, 'UNLOCK TABLES'])
        .catch(unlessRefused);
    const obstacle = await watch.obstacle(object, reader.run);
    if (obstacle === null) continue;
    const reason = `the source has run ${ddl.sql.word(0).toUpperCase()} on ${ddl.what}, and ${obstacle.why}`;
    const isSchema = object.kind === 'schema';
    if (isSchema && (await isEmpty(object.schema, reader))) continue;
    const step = isSchema ? 'drop all objects of that schema' : 'run that statement';
    throw new FollowStop(
      reason,
      `Save what you need, and ${step} in the cluster yourself`,
      'resume',
    );
  }
}

async function isEmpty(schema: string, reader: AttemptSession): Promise<boolean> {
  const lists = await Array.fromAsync(schemaObjectsSql(literal(schema)), (sql) => reader.run(sql));
  return lists.flat().length === 0;
}

function unlessRefused(thrown: unknown): void {
  if (!(thrown instanceof MySqlServerError)) throw thrown;
}
