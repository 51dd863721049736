import { findAccount } from '../server/accounts/app-account.ts';
import { readHistory } from '../server/accounts/password-record.ts';
import type { SqlConnection } from '../server/connection/sql-connection.ts';
import { readAccess } from './read-access.ts';

// What the primary's server says about the accounts whose passwords nodes have in files.

export interface AdministratorFacts {
  readonly user: string;
  /** True also if the account was dropped. */
  readonly isLocked: boolean;
  /** The hashes of its current and its retained password. Version 0.7.0 does not report them. */
  readonly hashes?: readonly string[] | undefined;
  /** The privilege to read the log, or else that to read every table, if it was revoked. */
  readonly lacks?: 'REPLICATION SLAVE' | 'SELECT' | undefined;
}

export async function readAdministrator(
  connection: SqlConnection,
  user: string,
): Promise<AdministratorFacts> {
  const hashes = (await findAccount(connection, user))?.hashes ?? [];
  const access = await readAccess(connection, { user, host: '%', roles: [] });
  if (access.kind !== 'open') return { user, isLocked: true, hashes };
  const facts = { user, isLocked: false, hashes };
  if (!access.globalPrivileges.includes('REPLICATION SLAVE'))
    return { ...facts, lacks: 'REPLICATION SLAVE' };
  const { isGlobal, revokedSchemas } = access.scope;
  const readsAll = isGlobal && revokedSchemas.every((schema) => schema === 'mysql');
  return readsAll ? facts : { ...facts, lacks: 'SELECT' };
}

/** The marks of the former passwords of an account that exists only as a file. */
export async function readReplacedMarks(
  connection: SqlConnection,
  user: string,
): Promise<readonly string[]> {
  return (await readHistory(connection, { section: 'consumers', user }))?.marks.slice(1) ?? [];
}
