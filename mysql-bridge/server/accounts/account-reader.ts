import type { SqlConnection } from '../connection/sql-connection.ts';
import {
  type AccountRow,
  type AttributeRow,
  hasFewHosts,
  hasTlsAccounts,
  readAccounts,
  readAttributes,
} from './account-rows.ts';
import { type OpenAccounts, type OpenAccountsQuestion, readOpenAccounts } from './open-accounts.ts';
import { readPasswordKey } from './password-key.ts';

/** Counting the hosts is a scan, so it is done only once in this many lookups. */
export const lookupsPerCount = 200;

/** What the proxy needs to know about the accounts of one mysqld process. */
export interface AccountReader {
  readAccounts(users: readonly string[]): Promise<readonly AccountRow[]>;
  hasTlsAccounts(): Promise<boolean>;
  readOpenAccounts(question: OpenAccountsQuestion): Promise<OpenAccounts>;
  readAttributes(): Promise<readonly AttributeRow[]>;
  readPasswordKey(): Promise<string | null>;
}

export function accountReader(
  connection: SqlConnection,
  options: { readonly timeoutMs: number },
): AccountReader {
  let passwordKey: string | null = null;
  let skipsHosts = true;
  let lookups = 0;
  return {
    readAccounts: async (users) => {
      lookups += 1;
      if (lookups % lookupsPerCount === 0) skipsHosts = await hasFewHosts(connection, options);
      return await readAccounts(connection, users, { ...options, skipsHosts });
    },
    hasTlsAccounts: () => hasTlsAccounts(connection, options),
    readOpenAccounts: (question) => readOpenAccounts(connection, question, options),
    readAttributes: () => readAttributes(connection, options),
    readPasswordKey: async () => {
      passwordKey ??= await readPasswordKey(connection, options);
      return passwordKey;
    },
  };
}
