import type {
  HeldLocks,
  SessionHoldings,
} from '../../../mysql-bridge/formats/protocol/holdings.ts';
import type { CommandRecord } from '../session-types.ts';

// The reasons why a session cannot move, as far as the node reads them from the server.

const userVariablesMax = 200;

export const unreported = 'MySQL does not report what it holds';

export function lockObstacle(locks: HeldLocks): string {
  return locks === 'lasting'
    ? 'it holds a lock from GET_LOCK, LOCK TABLES or HANDLER'
    : 'it holds a lock on a table';
}

/** What the proxy has seen of the session. */
type SeenHoldings = Pick<CommandRecord, 'statementsOnServer' | 'mayHaveNamedObjects'>;

/** Returns null if the session can move. Counts matter only where the proxy has left a doubt. */
export function holdingsObstacle(holdings: SessionHoldings, seen: SeenHoldings): string | null {
  const { statementEntries: entries } = holdings;
  const hasExtraEntries = entries === null ? null : entries >= seen.statementsOnServer + 2;
  const hasStatements =
    holdings.hasNamedStatements ?? (seen.mayHaveNamedObjects && hasExtraEntries);
  const hasHandlers = seen.mayHaveNamedObjects && holdings.hasHandlers;
  if (hasHandlers) return 'it has a table open with HANDLER';
  if (holdings.hasTemporaryTables) return 'it has a temporary table';
  if (hasStatements) return 'it has a statement from PREPARE';
  if (hasHandlers === null || hasStatements === null) return unreported;
  if (holdings.hasResourceGroup) return 'it is in a resource group';
  const isTooMany = holdings.variables > userVariablesMax;
  return isTooMany ? `it has more than ${userVariablesMax} user variables` : null;
}
