import type { RunSql } from './move/sql.ts';

/** The hashes that RETAIN CURRENT PASSWORD has kept, in hex and by `user@host`. */
export async function readRetainedHashes(run: RunSql): Promise<ReadonlyMap<string, string>> {
  // MySQL 5.7 and MariaDB have no second passwords.
  const columns = await run("SHOW COLUMNS FROM mysql.user LIKE 'User_attributes'");
  if (columns.length === 0) return new Map();
  const rows = await run(`SELECT User AS user, Host AS host,
    HEX(User_attributes->>'$.additional_password') AS hash FROM mysql.user HAVING hash <> ''`);
  return new Map(rows.map(({ user, host, hash }) => [`${user}@${host}`, String(hash)]));
}
