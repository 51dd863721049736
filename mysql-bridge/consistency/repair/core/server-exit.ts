// Reads in the error log of a mysqld why it has ended.

import type { MySqlExit } from '../../../replication/role/core/role-servers.ts';

/** What mysqld writes when it gets a fatal signal or fails an assertion. */
export interface CrashReport {
  /** The connection whose thread crashed; null for a background thread. */
  readonly connection: number | null;
  /** The statement of that connection. It may hold users' data, so it is never shown. */
  readonly statement: string;
  /** The thread applied the log or did InnoDB's own work, so no client caused the crash. */
  readonly isOwnWork: boolean;
}

/** InnoDB logs one of these before it aborts because of a page with a wrong checksum. */
const corruptPage =
  /Database page corruption on disk|corrupt database page|Unable to read page \[page id/;
/** Lines of other subsystems may quote a user's statement. */
const innodbError = /^\S+ \d+ \[ERROR\] \[MY-\d+\] \[InnoDB\]/;
const decoration = /^\S+ (?:\d+ \[ERROR\] \[MY-\d+\] \[\w+\]|UTC -) | (?:thread \d+|;)$/g;
const pageId = /\[page id: space=(\d+), page number=(\d+)\]/;
const fatalSignal = /^\S+ UTC - mysqld got signal \d+/m;
/** After a failed file operation InnoDB exits without a report. The line names the connection. */
const fileFailure = /^\S+ (\d+) \[ERROR\] \[MY-012981\] \[InnoDB\]/m;
/** The last id counts, because the statement's own text comes before it. */
const threadReport = /^Query \((\w+)\): (.*)Connection ID \(thread ID\): (\d+)/ms;
const assertion = /\[FATAL\]|Assertion failure/;
const comments = /\/\*.*?\*\/|^(?:-- |#)[^\n]*/gms;
const writingStatement =
  /^(?:ALTER|ANALYZE|(?:CREATE|DROP)(?!\s+TEMPORARY)|DELETE|INSERT|OPTIMIZE|RENAME|REPLACE|TRUNCATE|UPDATE)\b/i;
/** These lines name no cause, or a remedy that would lose data. */
const filler =
  /^(?:Aborting|Cannot continue|The error means|If you are installing|Use --innodb-dir)|Generic error|DD Storage Engine|Dictionary initialization|ib_buffer_pool/;
const shortages: readonly RegExp[] = [
  /(?:Cannot|Failed to|Unable to) allocate|Out of memory|bad_alloc|create (?:a new )?thread/i,
  /No space left|Disk (?:is )?full|quota exceeded|File too large|Too many open files/i,
  /Permission denied|Operation not permitted|Read-only file system|must be writable/i,
  /Unable to lock|Address already in use|running on port|io_setup|system_error/i,
  // EPERM, ENOMEM, EACCES, ENFILE, EMFILE, EFBIG, ENOSPC, EROFS and EDQUOT. EAGAIN is left out,
  // because InnoDB also reports it for a file that is too short.
  /(?:errno|error number):? (?:1|12|13|23|24|27|28|30|122)\b/i,
];
/** After the cause of a failed start, each layer of the server reports that it gives up. */
const causeLinesMax = 3;

/** The damage that the last error lines of a crashed mysqld report; null if they report none. */
export function damageInErrorLog(lines: readonly string[]): string | null {
  const found = lines.filter((line) => innodbError.test(line) && corruptPage.test(line));
  if (found.length === 0) return null;
  const [, space, page] = pageId.exec(found.join()) ?? [];
  const what = page === undefined ? 'a page' : `page ${page} of tablespace ${space}`;
  return `MySQL crashed because ${what} is damaged`;
}

/**
 * Null if the server has not crashed, or was killed before it could say so. The stack trace is of
 * no use, because many builds have no symbols.
 */
export function crashReportOf(
  { logTail = '', lastErrors }: Pick<MySqlExit, 'lastErrors' | 'logTail'>,
  { wasWritable }: { readonly wasWritable: boolean },
): CrashReport | null {
  const start = logTail.search(fatalSignal);
  if (start < 0) {
    const [, id] = fileFailure.exec(logTail) ?? [];
    return id ? { connection: Number(id) || null, statement: '', isOwnWork: true } : null;
  }
  const [, address, text = '', id] = threadReport.exec(logTail.slice(start)) ?? [];
  // A signal from another process also reaches a thread without a session.
  if (id === undefined)
    return { connection: null, statement: '', isOwnWork: assertion.test(lastErrors.join()) };
  const statement = address === '0' ? '' : text.trim();
  // On a replica only the applier can write.
  const isApplied = !wasWritable && writingStatement.test(statement.replace(comments, '').trim());
  return { connection: Number(id) || null, statement, isOwnWork: statement === '' || isApplied };
}

/** Whether a message blames the host: its memory, disk space, limits, permissions or ports. */
export function blamesHost(message: string): boolean {
  return shortages.some((pattern) => pattern.test(message));
}

/** The lines that best explain an exit; empty if the log has none. */
export function exitCauseOf({ lastErrors }: MySqlExit, hasStarted: boolean): string {
  const lines = lastErrors
    .map((line) => line.replace(decoration, '').trim())
    .filter((line) => !filler.test(line));
  if (!hasStarted) return [...new Set(lines)].slice(0, causeLinesMax).join(' ');
  return lines.find((line) => assertion.test(line)) ?? lines.at(-1) ?? '';
}
