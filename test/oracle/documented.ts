import { statementHeadBytesMax } from '../../proxy/core/guard/command-guard.ts';
import type { Answer } from './sessions.ts';
import type { Statement } from './statement.ts';

// Everything in which the cluster's answers may differ from the plain server's: refusals, and the
// wording of messages. Each entry stands in docs/developing/sql.md. A changed result, a repair or a
// reseed is a fault whatever the manual says, and never belongs here.

export interface Refusal {
  readonly code: string;
  /** A word that the error message and the documentation both contain. */
  readonly subject: string;
  /** The refusal is accepted only for a statement that matches, or that runs one that does. */
  readonly cause: RegExp;
  /** The session stays refused after the cause, until it sets the variable back. */
  readonly isLasting?: boolean;
}

export const refusals: readonly Refusal[] = [
  ...['div_precision_increment', 'default_week_format'].map((subject) => ({
    code: 'PROXY_SETTING_REFUSED',
    subject,
    cause: new RegExp(subject),
    isLasting: true,
  })),
  // A pattern of database names; an escape in a name that stands inside a string.
  { code: 'PROXY_STATEMENT_REFUSED', subject: 'GRANT', cause: /%`\.\*|\\_\w*`\.\*/ },
  // The proxy cannot replace the engine in a string that is prepared from a variable.
  {
    code: '3161',
    subject: 'MEMORY',
    cause: /^(?:PREPARE s FROM @|EXECUTE|CALL).*ENGINE = MEMORY/s,
  },
  {
    code: 'PROXY_STATEMENT_REFUSED',
    subject: 'previous statement',
    cause: /; SELECT ROW_COUNT\(\)/,
  },
  { code: 'PROXY_NOT_REPLICATED', subject: 'a joined', cause: /\b(?:REPLACE|DELETE) / },
  // The summary lists these by their messages.
  { code: 'PROXY_NOT_REPLICATED', subject: '', cause: /\b(?:CREATE|ALTER|RENAME|GRANT) /i },
];

const kindLengthMax = 150;

/**
 * The kind of a documented refusal; null for any other answer. `sent` ends with the statement that
 * got the answer.
 */
export function refusalKind(sent: readonly Statement[], answer: Answer): string | null {
  const { message = '' } = answer.aspects;
  const texts = sent.map(({ sql }) => sql);
  const last = texts.at(-1) ?? '';
  // The text that such a statement runs is in one of the two before it.
  const own = /^(?:PREPARE s FROM @|EXECUTE|CALL)/.test(last) ? texts.slice(-3) : [last];
  const refusal = refusals.find(
    ({ code, subject, cause, isLasting }) =>
      `${answer.outcome} ${message}`.includes(code) &&
      message.includes(subject) &&
      cause.test((isLasting === true ? texts : own).toReversed().join('\n')),
  );
  if (refusal === undefined) return null;
  if (refusal.subject !== '') return `${refusal.code}: ${refusal.subject}`;
  return withoutNames(message.slice(message.indexOf(refusal.code)));
}

/** Leaves out the sentence that all messages of a code share, the advice, and what is quoted. */
function withoutNames(message: string): string {
  const reason = message
    .replace(/: (?:MySQL does not replicate this|the statement is rolled back)[^:(]*[:(]/, ': ')
    .replaceAll(/`[^`]*`(?:\.`[^`]*`)?|\bshop_1\.\S+/g, '…')
    .replaceAll(/ +/g, ' ');
  return (reason.split(/; |\. /)[0] ?? '').slice(0, kindLengthMax);
}

/** The leader has rolled the statement back by a failover, and its session has ended. */
export function isRejection({ aspects: { message = '' } }: Answer): boolean {
  return message.startsWith('08') && message.includes('PROXY_NOT_REPLICATED');
}

/** The DDL of a command whose second statement was refused for asking about it; else null. */
export function ddlBeforeRefusal(statement: Statement, { aspects }: Answer): Statement | null {
  if (!aspects['message']?.includes('question about the previous statement')) return null;
  return { ...statement, sql: statement.sql.replace(/; SELECT ROW_COUNT\(\).*$/, '') };
}

/** The proxy refuses a command of which the server has a part by ending the session. */
export function mayEndSession({ sql }: Statement, answer: Answer | undefined): boolean {
  const isRefused = /PROXY_\w+: .* is refused/.test(answer?.aspects['message'] ?? '');
  return isRefused && sql.length > statementHeadBytesMax;
}

/** Settings that every node has, and that the plain server is given too. */
export const globalSettings: readonly string[] = ['--log-bin-trust-function-creators=ON'];

/**
 * Where MySQL denies a SET for lack of a privilege, the proxy names the way out, or accepts the
 * value that the variable has already. Neither server changes anything.
 */
export function replacesDenial({ sql }: Statement, plain: Answer, cluster: Answer): boolean {
  if (!plain.aspects['message']?.includes('SESSION_VARIABLES_ADMIN')) return false;
  if (cluster.outcome === 'OK') return sql.includes('sql_require_primary_key');
  return cluster.aspects['message']?.includes('PROXY_SETTING_REFUSED') === true;
}

/**
 * The cluster has no patterns of database names, so it spells `shop\_1` as `shop_1`. Either grant
 * opens that one database.
 */
export function withLiteralName(statement: Statement): Statement {
  return { ...statement, sql: statement.sql.replace(/(?<=ON `\w*)\\_/, '_') };
}

/**
 * The cluster makes an InnoDB table for ENGINE = MEMORY, and so accepts columns that MEMORY cannot
 * hold. If that is why the plain server has failed, this returns the statement to send instead.
 */
export function withInnoDb(statement: Statement, { outcome }: Answer): Statement | null {
  const sql = statement.sql.replace('ENGINE = MEMORY', 'ENGINE = InnoDB');
  const isLimit = ['error 1163', 'error 1118'].includes(outcome) && sql !== statement.sql;
  return isLimit ? { ...statement, sql } : null;
}

/**
 * The proxy sends a prepared ALTER TABLE that replaces the AUTO_INCREMENT column as text, so MySQL
 * parses it again and repeats the warnings of PREPARE. It also adds statements of its own to a copy
 * of a temporary table. There may be more warnings, but never fewer.
 */
export function withoutRepeatedWarnings(
  { parameters, numbers, sql }: Statement,
  plain: Answer,
  cluster: Answer,
): Answer {
  const replacesColumn = numbers !== undefined && /\b(?:MODIFY|DROP)\b.*\bADD\b/s.test(sql);
  const mayRepeat = (parameters !== undefined && replacesColumn) || /LIKE pattern/.test(sql);
  const { warnings = '', summary = '' } = plain.aspects;
  if (!(mayRepeat && Number(cluster.aspects['warnings']) > Number(warnings))) return cluster;
  const rest = cluster.aspects['summary']?.replace(
    /Warnings: \d+/,
    /Warnings: \d+|$/.exec(summary)?.[0] ?? '',
  );
  return { ...cluster, aspects: { ...cluster.aspects, warnings, summary: rest ?? '' } };
}

/** On MySQL 8, an error about an empty password names the account twice. */
export function withAccountOnce({ sql, runs = sql }: Statement, answer: Answer): Answer {
  const { message } = answer.aspects;
  if (message === undefined || !/ALTER USER \S+ IDENTIFIED BY ''(?!\w)/.test(runs)) return answer;
  return {
    ...answer,
    aspects: { message: message.replace(/(?<=USER failed for )(.+),\1$/, '$1') },
  };
}

/** The cluster looks up no host names. */
export function withoutHostNames({ outcome, aspects }: Answer): Answer {
  const { message } = aspects;
  if (message === undefined) return { outcome, aspects };
  return { outcome, aspects: { message: message.replaceAll("'localhost'", "'127.0.0.1'") } };
}
