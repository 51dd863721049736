import { readDdl } from '../../mysql-bridge/formats/sql/ddl-objects.ts';
import { ddlTokensOfText } from '../../mysql-bridge/formats/sql/statement-tokens.ts';
import type { TableName } from '../../mysql-bridge/formats/sql/table-sql.ts';
import type { BackupTransaction } from '../../node/backup/backup-transactions.ts';
import { isAbout } from './statement-search.ts';
import { swapComment } from './swap-steps.ts';

/**
 * Each call passes on the transactions that have committed since the call before it, at first since
 * the restore point. It returns false if some of them cannot be read.
 */
export type ReadLaterLog = (take: (transaction: BackupTransaction) => void) => Promise<boolean>;

/** Whether a transaction has changed the rows or the definition of one of these tables. */
export function writesTo(
  { statement, changes }: BackupTransaction,
  tables: readonly TableName[],
  isLowerCase: boolean,
): boolean {
  const isChanged = ({ schema, name }: TableName): boolean =>
    changes.some((change) => change.schema === schema && change.table === name);
  if (tables.some(isChanged)) return true;
  if (statement === null || statement.text.startsWith(swapComment)) return false;
  const { kind = '' } = readDdl(ddlTokensOfText(statement.text), statement.schema) ?? {};
  return (
    ['schema', 'table', 'index'].includes(kind) &&
    tables.some((table) => isAbout(statement, table, isLowerCase))
  );
}
