import { fromUtf8 } from '../../../base/bytes.ts';
import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import type { Script } from '../own-statements.ts';

// A driver ends a statement that has timed out by KILL, with the connection id that it was greeted
// with. After a move that id belongs to another server, and here perhaps to somebody else.

const killStatement = /^\s*kill\s+(query\s+|connection\s+)?(\d{1,10})[\s;]*$/i;
const killBytesMax = 64;

export interface KillContext {
  /** The ids on this server of the moved sessions that were greeted with `id`. */
  movedIdsOf(id: number): readonly number[];
  /** The administrator takes ids from the process list of this server. */
  readonly isAdministrator: boolean;
}

/** Null unless the text is a KILL with an id that a moved session was greeted with. */
export function killScript(text: Uint8Array, context: KillContext): Script | null {
  const found = text.length > killBytesMax ? null : killStatement.exec(fromUtf8(text));
  if (found === null) return null;
  const id = Number(found[2]);
  const moved = context.movedIdsOf(id);
  const isQuery = /^q/i.test(found[1] ?? '');
  return moved.length === 0 ? null : translate({ id, moved, isQuery }, context);
}

function* translate(
  kill: { readonly id: number; readonly moved: readonly number[]; readonly isQuery: boolean },
  { isAdministrator }: KillContext,
): Script {
  const { id, moved, isQuery } = kill;
  // An account sees only its own sessions here, unless it has the PROCESS privilege.
  const { rows } = yield `SELECT CAST(ID AS BINARY), CAST(COMMAND AS BINARY)
    FROM performance_schema.processlist
    WHERE ID IN (${[id, ...moved].join(', ')}) AND ID <> CONNECTION_ID() LIMIT 100`;
  if (rows.length === 0 || (isAdministrator && rows.some(([seen]) => Number(seen) === id)))
    return null;
  const running = rows.filter(([, command]) => command !== 'Sleep');
  const meant = isQuery && rows.length > 1 ? running : rows;
  const [only] = meant;
  if (only === undefined) return 'DO 0';
  if (meant.length === 1) return `KILL ${isQuery ? 'QUERY' : 'CONNECTION'} ${only[0]}`;
  const message = `PROXY_KILL_AMBIGUOUS: ${id} names several sessions since a switchover; write KILL (${id}) for the one in the process list`;
  return `SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = ${ErrorNumber.noSuchThread}, MESSAGE_TEXT = '${message}'`;
}
