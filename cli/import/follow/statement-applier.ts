import { queryOf } from '../../../mysql-bridge/replication/replay/built-events.ts';
import { loggedZoneOf } from '../../../mysql-bridge/replication/replay/settings/row-settings.ts';
import { prepareStatement } from '../../../mysql-bridge/replication/replay/statements/prepare-statement.ts';
import { versionNumber } from '../../../mysql-bridge/server/mysql-version.ts';
import type { FindingList } from '../core/findings.ts';
import { upgradeRisks } from '../upgrade-risks.ts';
import { adaptDdl } from './adapt-ddl.ts';
import type { AttemptSession } from './attempt-session.ts';
import type { BinlogFacts } from './check-source.ts';
import { classifyStatement, type FollowedDdl } from './classify-statement.ts';
import { applyDdlOnce } from './ddl-applier.ts';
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
  readonly definers: ReadonlySet<string>;
  readonly findings: FindingList;
  /** Is awaited before a schema is created. */
  readonly claimSchema: (name: string) => Promise<void>;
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
    },
  });
  rows.forgetDefinitions();
}
