/** An intended difference from a plain server. */
export interface KnownDifference {
  readonly check: string;
  readonly plain: RegExp;
  readonly cluster: RegExp;
  readonly reason: string;
}

export const knownDifferences: readonly KnownDifference[] = [
  {
    check: 'passwords',
    plain: /Access denied for user 'client'@'localhost'/,
    cluster: /Access denied for user 'client'@'127\.0\.0\.1'/,
    reason: 'no names are looked up for addresses (docs/developing/sql.md)',
  },
  {
    check: 'log-in',
    plain: /web@localhost/,
    cluster: /web@#/,
    reason: 'no names are looked up for addresses (docs/developing/sql.md)',
  },
  {
    check: 'transfer',
    plain: /database connection|Cannot log in to the MySQL server/,
    cluster: /^$/,
    reason: 'a server that restarts is away for longer',
  },
  {
    check: 'transfer',
    plain: /Pool fails to create connection[\s\S]*\n5$/,
    cluster: /^5$/,
    reason: 'a server that restarts is away for longer',
  },
  {
    check: 'transfer',
    plain: /closing bad idle connection/,
    cluster: /^$/,
    reason: 'a switchover keeps idle sessions (docs/developing/switchover-sessions.md)',
  },
];
