import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import {
  type KeptTables,
  keptDataStatement,
} from '../../replication/replay/decisions/kept-data.ts';
import type { RoleState } from '../../replication/role/core/role-types.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import { CompareError } from '../repair/compare-error.ts';

const commitTimeoutMs = scaledDeadline(30_000);

/** Logs on this node's server which tables an operator has kept. Throws CompareError. */
export async function announceKept(
  tables: KeptTables,
  parts: { readonly node: string; role(): RoleState['kind']; connect(): SqlConnection },
): Promise<void> {
  // A read-only server would log the statement too.
  if (parts.role() !== 'primary')
    throw new CompareError('unreachable', `${parts.node} is not the primary`);
  const connection = parts.connect();
  try {
    await connection.query(keptDataStatement(tables), { timeoutMs: commitTimeoutMs });
  } catch (thrown) {
    endOnAssertion(thrown);
    throw new CompareError('unreachable', messageOf(thrown));
  } finally {
    connection.close();
  }
}
