import { cutText } from './cut-text.ts';

// The records of the audit log. docs/operating/audit-log.md describes their fields for users.

/** `unknown`: the node did not learn the outcome, so the action may have taken effect. */
export type AuditOutcome = 'ok' | 'failed' | 'refused' | 'unknown';

/** One thing that a client or an operator did. */
export interface AuditRecord {
  /**
   * `change`: a statement that changes the schema, accounts or settings. `statement`: any other
   * statement. `request`: a request to the admin port.
   */
  readonly audit: 'login' | 'logout' | 'change' | 'statement' | 'request';
  /** When the action began, in milliseconds since 1970. */
  readonly timeMs: number;
  /** Null for a change that has come through no port, such as the node's own or an event's. */
  readonly port: 'read-write' | 'read-only' | 'admin' | 'binlog' | 'grpc' | null;
  /** Null outside the client ports. */
  readonly session: string | null;
  /** Null if the client has named none. */
  readonly account: string | null;
  /** The host part of the account that MySQL has chosen. */
  readonly accountHost?: string | undefined;
  /** MySQL's id of the connection, on the server that had the session at that time. */
  readonly connectionId?: number | undefined;
  /** The client's address and port. Null if `port` is. */
  readonly client: string | null;
  readonly schema?: string | undefined;
  /** The statement or request, without values that could be secret. */
  readonly statement?: string | undefined;
  /** The node could not read the statement that the server ran. */
  readonly unread?: true | undefined;
  readonly outcome: AuditOutcome;
  /** MySQL's error number or binraft's error code. A message could quote values. */
  readonly error?: string | undefined;
  readonly gtid?: string | undefined;
  /** The transactions of the statements that the proxy has added to a change. */
  readonly addedGtids?: readonly string[] | undefined;
  /** The change was read from the Raft log after a crash, and may have another record. */
  readonly recovered?: true | undefined;
}

/** Records from one source, such as a worker thread of the proxy. */
export interface AuditBatch {
  /** The results of `auditLines` for `count` records. */
  readonly lines: string;
  readonly count: number;
  /** How many records the source had to drop. */
  readonly lost: number;
  /**
   * The lines for the statements that are still running, with an unknown outcome. They belong in
   * the log only if the node dies before the source replaces them. Null leaves them as they are.
   */
  readonly running: string | null;
}

/** Even if all its characters are escaped, a line stays below the 48 KiB at which journald cuts. */
const statementLengthMax = 7000;
const nameLengthMax = 128;
/** JSON allows these characters, but terminals and some collectors act on them. */
const unsafe = /[\u007f-\u009f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

/** Encodes a record as one line of JSON. A very long statement continues in further lines. */
export function auditLines(node: string, record: AuditRecord): string {
  const { accountHost, audit, client, connectionId, port, session } = record;
  const { addedGtids, error, gtid, outcome, recovered, unread } = record;
  const result = { unread, outcome, error, gtid, addedGtids, recovered };
  const time = new Date(record.timeMs).toISOString();
  const account = record.account && cutText(record.account, nameLengthMax);
  const schema = record.schema && cutText(record.schema, nameLengthMax);
  const parts = partsOf(record.statement?.toWellFormed());
  const lines = parts.map((statement, index) => {
    const part = parts.length === 1 ? undefined : index + 1;
    const who = { time, node, audit, port, session, account, accountHost, client, connectionId };
    return `${JSON.stringify({ ...who, schema, statement, part, ...result })}\n`;
  });
  return lines.join('').replace(unsafe, escaped);
}

/** Cuts between two names, so that a search finds each of them. */
function partsOf(statement: string | undefined): readonly (string | undefined)[] {
  if (statement === undefined) return [undefined];
  const parts: string[] = [];
  let rest = statement;
  while (rest.length > statementLengthMax) {
    const head = cutText(rest, statementLengthMax);
    const gap = head.lastIndexOf(',') + 1 || head.lastIndexOf(' ') + 1;
    const end = gap > statementLengthMax / 2 ? gap : head.length;
    parts.push(rest.slice(0, end));
    rest = rest.slice(end);
  }
  return [...parts, rest];
}

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
