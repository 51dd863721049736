import type { SqlConnection } from '../connection/sql-connection.ts';
import {
  type AccountRow,
  type AttributeRow,
  hasTlsAccounts,
  readAccounts,
  readAttributes,
} from './account-rows.ts';
import { type OpenAccounts, type OpenAccountsQuestion, readOpenAccounts } from './open-accounts.ts';
import { readPasswordKey } from './password-key.ts';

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
  return {
    readAccounts: (users) => readAccounts(connection, users, options),
    hasTlsAccounts: () => hasTlsAccounts(connection, options),
    readOpenAccounts: (question) => readOpenAccounts(connection, question, options),
    readAttributes: () => readAttributes(connection, options),
    readPasswordKey: async () => {
      passwordKey ??= await readPasswordKey(connection, options);
      return passwordKey;
    },
  };
}
