import { hash } from 'node:crypto';
import { messageOf } from '../../../base/errors.ts';
import { quoteName } from '../../../base/quote-name.ts';
import { missingObjectErrors } from '../../formats/protocol/error-classes.ts';
import { ErrorNumber } from '../../formats/protocol/error-numbers.ts';
import { messageWithoutValues } from '../../formats/sql/without-values.ts';
import type { SqlRow } from '../../server/connection/sql-session.ts';
import { textOf } from '../../server/control/server-facts.ts';
import { MySqlServerError } from '../../server/errors.ts';
import { listAccounts } from './account-list.ts';
import type { ListedObject, ObjectDigest } from './compare-protocol.ts';
import type { AccountMentions } from './core/account-mentions.ts';
import { canonicalDefinition, withUtf8mb3 } from './core/canonical-definition.ts';
import { comparableText, type ObjectKind } from './core/definition-text.ts';
import type { CanonicalDigests } from './core/match-definitions.ts';
import { allMentions, type Mentions } from './core/mentions.ts';
import type { WantedName } from './core/wanted-names.ts';
import { readDependencies } from './dependencies.ts';
import { readExactValues } from './exact-values.ts';
import { listObjects } from './object-list.ts';
import { readTableDetails, type TableDetail } from './table-details.ts';
import type { SqlAsk } from './table-shape.ts';

/** Session settings that make the text of a definition the same on every server. */
export const definitionSettingsSql = `SET SESSION sql_mode = '', time_zone = '+00:00',
  sql_select_limit = DEFAULT, sql_quote_show_create = ON, print_identified_with_as_hex = ON`;

/**
 * A digest of each definition on a server as it is now; accounts too if everything is wanted. The
 * session must have run `definitionSettingsSql`. `matchDefinitions` compares the digests.
 * `isThorough` adds the exact values and the dependencies, and needs a temporary table.
 */
export async function readDefinitions(
  ask: SqlAsk,
  wanted: readonly WantedName[],
  mentions: Mentions = allMentions,
  { isThorough } = { isThorough: false },
): Promise<readonly ObjectDigest[]> {
  const digests: ObjectDigest[] = [];
  const mysqlVersion = textOf((await ask('SELECT VERSION() AS version'))[0], 'version');
  for (const object of await listObjects(ask, wanted, mentions)) {
    const found = await digestOf(object.kind, mysqlVersion, async () => {
      const definition = await readDefinition(ask, object);
      return isThorough ? await withAllDetails(ask, object, definition) : definition;
    });
    if (found !== null) digests.push({ ...object, ...found });
  }
  if (wanted.length > 0 || !mentions.hasAccounts) return digests;
  return [...digests, ...(await readAccounts(ask, mysqlVersion, mentions.accounts))];
}

interface Definition {
  /** The results of its `SHOW` statements. */
  readonly shown: readonly string[];
  readonly details: readonly TableDetail[];
  readonly exactValues?: readonly string[];
  readonly dependencies?: ObjectDigest['dependencies'];
}

async function withAllDetails(
  ask: SqlAsk,
  object: ListedObject,
  definition: Definition,
): Promise<Definition> {
  const [text = ''] = definition.shown;
  const exactValues = object.kind === 'table' ? await readExactValues(ask, object, text) : [];
  return { ...definition, exactValues, dependencies: await readDependencies(ask, object, text) };
}

async function readDefinition(
  ask: SqlAsk,
  object: Pick<ObjectDigest, 'kind' | 'name' | 'schema'>,
): Promise<Definition> {
  const { kind, schema, name } = object;
  if (kind === 'schema')
    return { shown: [await show(ask, kind, `CREATE DATABASE ${quoteName(schema)}`)], details: [] };
  const qualifiedName = `${quoteName(schema)}.${quoteName(name)}`;
  const text = await show(ask, kind, `CREATE ${kind.toUpperCase()} ${qualifiedName}`);
  const details = kind === 'table' ? await readTableDetails(ask, object, text) : [];
  return { shown: [text], details };
}

async function readAccounts(
  ask: SqlAsk,
  mysqlVersion: string,
  mentions: AccountMentions | undefined,
): Promise<readonly ObjectDigest[]> {
  const digests: ObjectDigest[] = [];
  for (const { user, host } of await listAccounts(ask, mentions)) {
    const name = `${user}@${host}`;
    const account = `${quoteName(user)}@${quoteName(host)}`;
    const found = await digestOf('account', mysqlVersion, async () => ({
      shown: [
        await show(ask, 'account', `CREATE USER ${account}`),
        await show(ask, 'account', `GRANTS FOR ${account}`),
      ],
      details: [],
    }));
    if (found !== null) digests.push({ kind: 'account', schema: '', name, ...found });
  }
  return digests;
}

/** The errors for an object or an account that was dropped meanwhile. */
const goneErrors: ReadonlySet<number> = new Set([
  ...missingObjectErrors,
  ErrorNumber.nonexistingGrant,
  ErrorNumber.accountOperationFailed,
  ErrorNumber.userDoesNotExist,
]);

/**
 * Null when the object is gone. The error of a view, such as one whose table is gone, counts as its
 * definition: it must be the same everywhere.
 */
async function digestOf(
  kind: ObjectKind,
  mysqlVersion: string,
  read: () => Promise<Definition>,
): Promise<Pick<ObjectDigest, 'canonical' | 'dependencies' | 'digest' | 'reason'> | null> {
  try {
    const { shown, details, exactValues, dependencies } = await read();
    const exact = exactValues?.length ? sha256(JSON.stringify(exactValues)) : exactValues && '';
    return {
      digest: sha256(JSON.stringify([...shown, ...details.map(({ text }) => text)])),
      canonical: { ...canonicalDigests(kind, { shown, details }), exact, mysqlVersion },
      dependencies,
    };
  } catch (thrown) {
    const number = thrown instanceof MySqlServerError ? thrown.serverErrorNumber : null;
    if (number === null) throw thrown;
    if (goneErrors.has(number)) return null;
    if (kind !== 'view') return { digest: null, reason: messageWithoutValues(messageOf(thrown)) };
    const digest = sha256(`error ${number}`);
    return { digest, canonical: { text: digest, outline: digest, unprintable: '', mysqlVersion } };
  }
}

function canonicalDigests(
  kind: ObjectKind,
  { shown, details }: Definition,
): Omit<CanonicalDigests, 'mysqlVersion'> {
  const { text, outline, unprintable } = canonicalDefinition(kind, shown.join('\n'));
  const detailsOf = (wanted: TableDetail['kind']): readonly string[] =>
    details.filter((detail) => detail.kind === wanted).map((detail) => detail.text);
  const collations = detailsOf('collation').map(withUtf8mb3);
  // The ASCII characters of an expression are already in the text, in their canonical form.
  const outsideAscii = detailsOf('expression').flatMap((hex) =>
    (hex.match(/../g) ?? []).filter((byte) => byte >= '80'),
  );
  return {
    text: sha256(JSON.stringify([text, collations])),
    outline: sha256(JSON.stringify([outline, collations])),
    unprintable: sha256(JSON.stringify([unprintable, outsideAscii, detailsOf('members')])),
  };
}

function sha256(text: string): string {
  return hash('sha256', text, 'base64url');
}

async function show(ask: SqlAsk, kind: ObjectKind, what: string): Promise<string> {
  const rows = await ask(`SHOW ${what}`);
  return comparableText(kind, rows.map(definitionOf).join('\n'));
}

/** All columns except a trigger's creation time, and the one SQL mode that is not replicated. */
function definitionOf(row: SqlRow): string {
  const modes = (text: string): string[] =>
    text.split(',').filter((mode) => mode !== 'NO_DIR_IN_CREATE');
  return Object.keys(row)
    .filter((column) => column !== 'Created')
    .map((column) => (column === 'sql_mode' ? modes(textOf(row, column)) : textOf(row, column)))
    .join('\n');
}
