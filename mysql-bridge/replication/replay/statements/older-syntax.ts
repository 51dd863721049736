import type { LoggedSql } from './logged-sql.ts';
import {
  edited,
  isToken,
  type LoggedToken,
  loggedTokens,
  type TextEdit,
} from './statement-text.ts';

// Translates what an older MySQL accepted, and the applier's version refuses.

export interface ServerVersions {
  /** The MySQL that logged the statement: 80402 for 8.4.2. */
  readonly sourceVersion: number;
  readonly applierVersion: number;
}

const reservedByMySql8 = `cume_dist dense_rank empty except first_value grouping groups json_table lag
  last_value lateral lead nth_value ntile of over percent_rank rank recursive row_number system window`;

/** These words are reserved from `since` to `until`. Before that, they were not keywords at all. */
const reservedWords = [
  { words: reservedByMySql8.split(/\s+/), since: 80000, until: Number.POSITIVE_INFINITY },
  { words: ['manual', 'parallel'], since: 80100, until: 90700 },
  { words: ['qualify', 'tablesample'], since: 80100, until: Number.POSITIVE_INFINITY },
  { words: ['external', 'library'], since: 90000, until: Number.POSITIVE_INFINITY },
] as const;

/** A well-formed hash that no password has, because `*` is not among the digits of a digest. */
const unusablePassword = `'caching_sha2_password' AS '$A$005$${'*'.repeat(63)}'`;

export function translateOlderSyntax(statement: LoggedSql, versions: ServerVersions): LoggedSql {
  const { sourceVersion, applierVersion } = versions;
  if (sourceVersion >= applierVersion) return statement;
  const isCrossed = (version: number): boolean =>
    sourceVersion < version && version <= applierVersion;
  const tokens = loggedTokens(statement);
  const reserved = reservedWords
    .filter(({ since, until }) => isCrossed(since) && applierVersion < until)
    .flatMap(({ words }) => words);
  const edits = [
    ...quotedNames(
      statement,
      tokens.filter((token) => isToken(token, ...reserved)),
    ),
    ...(isCrossed(80300) ? withoutFlushHosts(tokens) : []),
    ...(isCrossed(90000) ? withoutNativePasswords(tokens) : []),
  ];
  return edited(statement, edits);
}

/** A variable's name and a part of a qualified name need no quotes. */
function quotedNames({ text }: LoggedSql, names: readonly LoggedToken[]): readonly TextEdit[] {
  return names
    .filter(
      ({ start, end }) =>
        !/[.@]/.test(text.charAt(start - 1)) && !/^\.\w/.test(text.slice(end, end + 2)),
    )
    .map(({ start, end }) => ({ start, end, text: `\`${text.slice(start, end)}\`` }));
}

/** The transaction needs a statement, so another harmless one takes its place. */
function withoutFlushHosts(tokens: readonly LoggedToken[]): readonly TextEdit[] {
  if (!isToken(tokens[0], 'flush') || isToken(tokens[1], 'table', 'tables')) return [];
  return tokens
    .filter((token) => isToken(token, 'hosts'))
    .map((token) => ({ ...token, text: 'ERROR LOGS' }));
}

/** As after an upgrade to MySQL 9, the account keeps its grants and needs a new password. */
function withoutNativePasswords(tokens: readonly LoggedToken[]): readonly TextEdit[] {
  if (!isToken(tokens[1], 'user')) return [];
  return tokens.flatMap((plugin, at) => {
    if (!isToken(tokens[at - 1], 'with') || plugin.text.toLowerCase() !== 'mysql_native_password')
      return [];
    const hash = isToken(tokens[at + 1], 'as') ? tokens[at + 2] : undefined;
    return [{ start: plugin.start, end: (hash ?? plugin).end, text: unusablePassword }];
  });
}
