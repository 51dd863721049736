import type {
  HeldLocks,
  SessionHoldings,
} from '../../../mysql-bridge/formats/protocol/holdings.ts';

// The reasons why a session cannot move, as far as the node reads them from the server.

const userVariablesMax = 200;

export const unreported = 'MySQL does not report what it holds';

export function lockObstacle(locks: HeldLocks): string {
  return locks === 'lasting'
    ? 'it holds a lock from GET_LOCK, LOCK TABLES or HANDLER'
    : 'it holds a lock on a table';
}

/** Returns null if the session can move. `driverStatements` counts its COM_STMT_PREPAREs. */
export function holdingsObstacle(
  holdings: SessionHoldings,
  driverStatements: number,
): string | null {
  if (holdings.hasHandlers) return 'it has a table open with HANDLER';
  if (holdings.hasTemporaryTables) return 'it has a temporary table';
  if (holdings.hasNamedStatements ?? holdings.statementEntries >= driverStatements + 2)
    return 'it has a statement from PREPARE';
  if (holdings.hasResourceGroup) return 'it is in a resource group';
  const isTooMany = holdings.variables > userVariablesMax;
  return isTooMany ? `it has more than ${userVariablesMax} user variables` : null;
}
