import { hash } from 'node:crypto';
import { cutText } from '../../../base/cut-text.ts';
import { quoteName } from '../../../base/quote-name.ts';
import { wordsOf } from '../../../mysql-bridge/consistency/compare/core/mentions.ts';
import {
  definitionSettingsSql,
  readDefinitions,
} from '../../../mysql-bridge/consistency/compare/definitions.ts';
import { ownSessionSettings } from '../../../mysql-bridge/server/connection/session-settings.ts';
import { MySqlServerError } from '../../../mysql-bridge/server/errors.ts';
import { wireText } from '../cluster-connection.ts';
import { decodeText } from '../core/parsed-sql.ts';
import { neutralSchema } from '../core/planner.ts';
import { recordSchema } from '../import-record.ts';
import type { AttemptSession } from './attempt-session.ts';
import type { FollowedDdl } from './classify-statement.ts';
import { addsUnrepeatableValues, maySwapValues } from './ddl-effects.ts';
import type { ImportScope } from './import-scope.ts';
import { FollowStop } from './interruptions.ts';

// DDL cannot share a transaction with the stored position. So a fingerprint of its objects is
// committed first. After an interruption, a different fingerprint shows that the statement has run,
// and the same one shows that running it now is harmless.

export interface DdlContext {
  readonly writer: AttemptSession;
  readonly reader: AttemptSession;
  readonly scope: ImportScope;
  readonly sessionSql: string;
  /** The fingerprint that an earlier attempt has committed for this statement. */
  readonly earlier: string | null;
  /** Commits the fingerprint. */
  readonly announce: (fingerprint: string) => Promise<void>;
}

/** A RENAME can swap two tables with equal definitions. So each one also renames this table. */
const marker = { before: 'not_renamed', after: 'renamed' } as const;
const shownLengthMax = 300;

/** Runs a statement unless it has run. The writer must have no open transaction. */
export async function applyDdlOnce(ddl: FollowedDdl, context: DdlContext): Promise<void> {
  const { writer, reader, scope, sessionSql, earlier } = context;
  const { sql, target, currentSchema } = ddl;
  const shown = cutText(decodeText(wireText(sql.edited), sql.dialect.encoding), shownLengthMax);
  try {
    if (earlier === null) await checkRepeatable(ddl, context);
    if (sql.word(0) === 'rename') {
      const [from, to] = [marker.before, marker.after].map((name) => `${recordSchema}.${name}`);
      sql.replace(target.kindAt, `TABLE ${from} TO ${to},`);
      const reset = [
        `DROP TABLE IF EXISTS ${from}, ${to}`,
        `CREATE TABLE ${from} (id INT PRIMARY KEY)`,
      ];
      if (earlier === null) await writer.change(reset);
    }
    const fingerprint = await fingerprintOf(ddl, reader);
    if (earlier !== null && fingerprint !== earlier) return;
    await context.announce(fingerprint);
    const schema = scope.hasSchema(currentSchema) ? currentSchema : neutralSchema;
    await writer.change([wireText(Buffer.from(`USE ${quoteName(schema)}`)), sessionSql]);
    await writer.run(wireText(sql.edited));
  } catch (thrown) {
    if (!(thrown instanceof MySqlServerError)) throw thrown;
    const reason = `the cluster refused a change of ${ddl.what} with ${thrown.message}. The statement begins: ${shown}`;
    throw new FollowStop(
      reason,
      'Make this change in the cluster yourself: the statement is tried again only if its objects are unchanged',
      'resume',
    );
  }
  await writer.run(`${ownSessionSettings}, timestamp = DEFAULT`);
}

async function checkRepeatable(ddl: FollowedDdl, { reader, scope }: DdlContext): Promise<void> {
  const { schema, what, target } = ddl;
  const hasRows = async (from: string, ...values: string[]): Promise<boolean> =>
    (await reader.run(`SELECT 1 FROM ${from} LIMIT 1`, values)).length > 0;
  if (
    !scope.hasSchema(schema) &&
    (await hasRows('information_schema.SCHEMATA WHERE SCHEMA_NAME = ?', schema))
  ) {
    const reason = `the source has created the ${what}, and the cluster has one of its own with that name`;
    throw new FollowStop(reason, 'Drop it in the cluster if nobody needs it', 'resume');
  }
  if (
    addsUnrepeatableValues(ddl) &&
    (await hasRows(`${quoteName(schema)}.${quoteName(target.name)}`))
  ) {
    const reason = `ALTER TABLE has filled a new column of ${what} with values that are not in the binlog`;
    throw new FollowStop(
      reason,
      'Until the cutover, add such columns empty and fill them with UPDATE',
      'copy',
    );
  }
}

/** The fingerprint is the same on every node, so it still counts after a failover. */
async function fingerprintOf(ddl: FollowedDdl, reader: AttemptSession): Promise<string> {
  const objects = [...ddl.objects, { schema: recordSchema, name: marker.after }];
  const names = [ddl.target.name, ...objects.flatMap(({ schema, name }) => [schema, name])];
  const mentions = {
    names,
    words: names.flatMap(wordsOf),
    hasUndecoded: false,
    hasAccounts: false,
  };
  await reader.run(definitionSettingsSql);
  const parts: unknown[] = (await readDefinitions(reader.run, [], mentions)).map(
    ({ kind, schema, name, canonical }) => [kind, schema, name, canonical?.text],
  );
  const last = ddl.objects.at(-1);
  if (last !== undefined && maySwapValues(ddl))
    parts.push(
      await reader.run(`CHECKSUM TABLE ${quoteName(last.schema)}.${quoteName(last.name)}`),
    );
  return hash('sha256', JSON.stringify(parts), 'base64url');
}
