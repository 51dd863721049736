import type { Catalog, Table } from './catalog.ts';
import type { Contents } from './contents.ts';
import { type Find, repairKind, stopKind } from './finds.ts';
import type { Answer } from './sessions.ts';
import { renderStatement, type Statement } from './statement.ts';

// Everything in which the cluster may differ from the plain server, or may need a repair. Each
// entry stands in docs/developing/sql.md, docs/known-issues.md or docs/concepts/guarantees.md.
// What is not documented there is a fault, and never belongs here.

export interface Refusal {
  readonly code: string;
  /** A word that the error message and the documentation both contain. */
  readonly subject: string;
  /** The refusal is accepted only if the session sent a matching statement. */
  readonly cause: RegExp;
}

export const refusals: readonly Refusal[] = [
  { code: 'PROXY_SETTING_REFUSED', subject: 'div_precision_increment', cause: /div_precision/ },
  { code: 'PROXY_SETTING_REFUSED', subject: 'default_week_format', cause: /default_week_format/ },
  // A pattern of database names; an escape in a name that stands inside a string.
  { code: 'PROXY_STATEMENT_REFUSED', subject: 'GRANT', cause: /%`\.\*|\\\\_\w*`\.\*/ },
];

/** Stops and reseeds that the manual announces. */
interface Repair {
  readonly kinds: readonly string[];
  /** Each must match a statement of the case, or what a node has logged about it. */
  readonly causes: readonly RegExp[];
  /** A stock replica has the fault too, but only by chance, or where it cannot be read. */
  readonly mayEscapeStock?: boolean;
}

/** Matches a statement in a procedure, in a string for PREPARE, or beside another statement. */
function notAlone({ source }: RegExp): RegExp {
  return new RegExp(`(?:BEGIN |'|DO 0; )${source}|^${source}.*; SELECT`);
}

const numbering = /ALTER TABLE .*(?:AUTO_INCREMENT(?! =)|SERIAL)/;
const likeTemporary = /CREATE TABLE \S+ LIKE pattern/;
const createSelect = /CREATE TABLE \S+ (?:AS |\(.*\) )?SELECT/;
const emptyPassword = /ALTER USER \S+ IDENTIFIED BY ''(?!\w)/;
const emojiMember = /(?:ENUM|SET)\([^)]*[\u{10000}-\u{10FFFF}]/u;

const repairs: readonly Repair[] = [
  // The proxy cannot prepare these statements.
  {
    // If the primary dies before the verification, the numbers of the next primary count.
    kinds: [repairKind, 'a failover leaves a difference in auto_increment values'],
    causes: [new RegExp(`(?:BEGIN |')${numbering.source}`)],
    mayEscapeStock: true,
  },
  {
    kinds: [repairKind],
    causes: [new RegExp(`${numbering.source}.*at the same time`)],
    mayEscapeStock: true,
  },
  // The sort fails, because its copy cannot compute a stored column from a text that is no number.
  { kinds: [repairKind], causes: [numbering, /\|\| '1'\) STORED/, /(?:INSERT|UPDATE) IGNORE/] },
  { kinds: [repairKind], causes: [new RegExp(`'${emptyPassword.source}`)] },
  { kinds: [repairKind], causes: [/'[\w,]*ANSI\b/, notAlone(createSelect)] },
  { kinds: [repairKind, stopKind(13146)], causes: [notAlone(likeTemporary)] },
  // MySQL logs a definition with `?` in place of the emoji.
  ...[createSelect, likeTemporary, /sql_generate_invisible_primary_key/].map((printing) => ({
    kinds: [repairKind, stopKind(1067), stopKind(1291)],
    causes: [emojiMember, printing],
    mayEscapeStock: true,
  })),
  // Before MySQL 9.6, a joined DELETE of a child that matches its parent only by the collation.
  {
    kinds: [stopKind(1032)],
    causes: [
      /r\d+ \w*char.*ON DELETE (?:CASCADE|SET NULL)/i,
      /DELETE (?:IGNORE )?\w, \w/,
      /left to a cascade/,
    ],
  },
  // Before MySQL 9.6, a program changes the keys of parents while their children are updated.
  {
    kinds: [1032, 1242, 1452].map(stopKind),
    causes: [/retried with .*children follow the changed keys/],
  },
  // A function that runs for each row can update more than 100 rows of a keyless table at once.
  {
    kinds: [stopKind(1032)],
    causes: [
      /^CREATE FUNCTION .*UPDATE (?:IGNORE )?(\w+) x .*JOIN \1 y/,
      /WHERE f\(\)/,
      /retried with rows in the order of the primary$/,
    ],
  },
  // The log has neither the values of a functional index nor always the time zone that gave them.
  { kinds: [stopKind(1062)], causes: [/functional_index.*retried with .*time zone/] },
  // MySQL logs no time zone for a prepared CREATE EVENT, so an applier keeps that of its thread.
  {
    kinds: [repairKind],
    causes: [/^CREATE EVENT .*-- .*prepared|'CREATE EVENT /s, /primary in \w+\.nightly$/],
    mayEscapeStock: true,
  },
  // MySQL logs a VECTOR with more dimensions than it accepts.
  { kinds: [repairKind, stopKind(6137)], causes: [/VECTOR/, /CREATE TABLE .* UNION/] },
];

/**
 * The incidents of a case that the manual announces. None is excused where a stock replica has
 * followed, and the nodes must still be equal in the end.
 */
export function documentedRepairs(
  statements: readonly Statement[],
  incidents: readonly Find[],
  hasStockFailed: boolean,
): readonly Find[] {
  const lines = [
    ...statements.map(renderStatement),
    ...incidents.flatMap(({ details }) => details),
  ];
  const occurs = (cause: RegExp): boolean => lines.some((line) => cause.test(line));
  const announced = repairs
    .filter(({ mayEscapeStock }) => hasStockFailed || mayEscapeStock)
    .flatMap(({ kinds, causes }) => (causes.every(occurs) ? kinds : []));
  return incidents.filter(({ kind }) => announced.includes(kind));
}

/**
 * MySQL damages an index on a computed value if rows are written under two settings that give
 * different values, and may then crash. That is a known issue, so a case keeps to one setting.
 */
export function endangersIndex({ sql }: Statement, catalog: Catalog): boolean {
  return catalog.flatMap(settingsOfIndexes).some((setting) => sql.includes(setting));
}

function settingsOfIndexes({ columns, indexedExpressions }: Table): readonly string[] {
  return indexedExpressions.flatMap((expression) => {
    const types = columns
      .filter(({ name }) => expression.includes(`\`${name}\``))
      .map(({ type }) => type)
      .join();
    return [
      ...(types.includes('timestamp') ? ['time_zone'] : []),
      ...(/time(?:stamp)?\(/.test(types) ? ['sql_mode'] : []),
      ...(expression.includes('%M') ? ['lc_time_names'] : []),
    ];
  });
}

/**
 * If a statement fails after its trigger has run ROLLBACK TO, MySQL keeps its rows but logs none.
 * The manual advises a rollback of the transaction, so a case sends one.
 */
export function needsRollback(sent: readonly Statement[], { outcome }: Answer): boolean {
  return outcome !== 'OK' && sent.some(({ sql }) => /^CREATE TRIGGER .*ROLLBACK TO/.test(sql));
}

/**
 * On MySQL 8, a cascade to a child whose indexed expression fails changes the rows, but logs none.
 * They stay changed if a handler hides the error. The manual advises against that handler.
 */
export function hidesFailedCascade({ sql }: Statement, catalog: Catalog): boolean {
  const canFail = ({ references, indexedExpressions }: Table): boolean =>
    references.length > 0 && indexedExpressions.some((expression) => expression.includes(' / `'));
  return /(?:FUNCTION|TRIGGER) .*HANDLER FOR SQLEXCEPTION/.test(sql) && catalog.some(canFail);
}

/** Settings that every node has, and that the plain server is given too. */
export const globalSettings: readonly string[] = ['--log-bin-trust-function-creators=ON'];

/** `sent` ends with the statement that got the answer; an earlier one may be the reason. */
export function isDocumentedRefusal(sent: readonly Statement[], { aspects }: Answer): boolean {
  const { message = '' } = aspects;
  return refusals.some(
    ({ code, subject, cause }) =>
      message.includes(`${code}:`) &&
      message.includes(subject) &&
      sent.some(({ sql }) => cause.test(sql)),
  );
}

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
 * The proxy takes an escaped name in a grant literally, and makes a temporary table an InnoDB
 * table. This returns the statement that has the same effect on the plain server.
 */
export function asTheProxySends(statement: Statement): Statement {
  const sql = statement.sql
    .replace(/(?<=ON `\w*)\\_/, '_')
    .replace(/(?<=CREATE TEMPORARY TABLE \w+ ENGINE = )MEMORY/, 'InnoDB');
  return { ...statement, sql };
}

/** The proxy cannot replace the engine in a string that is prepared from a variable. */
export function namesEngineInString({ sql }: Statement): boolean {
  return /'CREATE TEMPORARY TABLE \w+ ENGINE = MEMORY/.test(sql);
}

/**
 * The proxy sends a prepared ALTER TABLE that replaces the AUTO_INCREMENT column as text, so MySQL
 * parses it again and repeats the warnings of PREPARE. It also adds statements of its own to a copy
 * of a temporary table. This returns what can still be compared.
 */
export function withoutRepeatedWarnings(statement: Statement, answer: Answer): Answer {
  const { parameters, numbers, sql } = statement;
  const replacesColumn = numbers !== undefined && /\b(?:MODIFY|DROP)\b.*\bADD\b/s.test(sql);
  const isParsedAgain = parameters !== undefined && replacesColumn;
  if (!isParsedAgain && !likeTemporary.test(sql)) return answer;
  const { warnings: _count, summary: _withCount, ...aspects } = answer.aspects;
  return { ...answer, aspects };
}

/** On MySQL 8, an error about an empty password names the account twice. */
export function withAccountOnce({ sql }: Statement, answer: Answer): Answer {
  const { message } = answer.aspects;
  if (message === undefined || !(emptyPassword.test(sql) || sql.startsWith('CALL'))) return answer;
  return {
    ...answer,
    aspects: { message: message.replace(/(?<=USER failed for )(.+),\1$/, '$1') },
  };
}

/**
 * Before an ALTER TABLE that numbers rows and follows other statements, the proxy runs one of its
 * own, in which MySQL writes the strings of CHECK constraints with another character set. That
 * shows if the client's statement then fails. This returns what can still be compared.
 */
export function withoutRewrittenChecks(
  session: { readonly statements: readonly Statement[]; readonly answers: readonly Answer[] },
  contents: Contents,
): Contents {
  const hasFailed = session.statements.some(
    ({ numbers, sql }, at) =>
      numbers !== undefined &&
      sql.includes('; ALTER TABLE') &&
      session.answers[at]?.aspects['message'] !== undefined,
  );
  return contents.map((section) =>
    hasFailed && section.topic === 'checks'
      ? { ...section, lines: section.lines.map((line) => line.replace(/\b_\w+(?=\\+')/g, '')) }
      : section,
  );
}

/** The cluster looks up no host names. */
export function withoutHostNames({ outcome, aspects }: Answer): Answer {
  const { message } = aspects;
  if (message === undefined) return { outcome, aspects };
  return { outcome, aspects: { message: message.replaceAll("'localhost'", "'127.0.0.1'") } };
}
