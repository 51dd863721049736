/** A line of the audit log, as a collector reads it. */
export interface AuditLine extends Readonly<Record<string, unknown>> {
  readonly time: string;
  readonly node: string;
  readonly audit: string;
  readonly port?: string;
  readonly session?: string | null;
  readonly account?: string | null;
  readonly client?: string;
  readonly schema?: string;
  readonly statement?: string;
  readonly part?: number;
  readonly unread?: true;
  readonly outcome?: string;
  readonly error?: string;
  readonly gtid?: string;
  readonly count?: number | null;
}

/** Throws if any line is not JSON. */
export function parseAuditLines(text: string): AuditLine[] {
  return text
    .split('\n')
    .slice(0, -1)
    .map((line): AuditLine => JSON.parse(line));
}

/** Such as `change ok gtid: DROP TABLE t`. */
export function summaryOf({ audit, error, gtid, outcome, statement, unread }: AuditLine): string {
  const head = [audit, outcome, error, gtid && 'gtid', unread && 'unread']
    .filter(Boolean)
    .join(' ');
  return statement === undefined ? head : `${head}: ${statement}`;
}
