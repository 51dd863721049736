import { type Refusal, refuse } from './refusal.ts';
import type { Statement } from './statement.ts';

/** Even a read-only server writes these statements to its binlog, unless they have LOCAL. */
export const maintenanceWords: readonly string[] = ['analyze', 'flush', 'optimize', 'repair'];

const local: ReadonlySet<string> = new Set(['local', 'no_write_to_binlog']);

/**
 * Refuses logged maintenance statements on the read-only port. MySQL would run them and create an
 * errant GTID, so the node would have to restart the replica.
 */
export function maintenanceRefusal(statement: Statement): Refusal | null {
  const verb = statement.word(0);
  if (statement.context.access !== 'read-only') return null;
  if (verb === 'alter') return partitionRefusal(statement);
  if (!maintenanceWords.includes(verb)) return null;
  if (local.has(statement.word(1)) || (verb === 'flush' && isNeverLogged(statement))) return null;
  const rest = statement.word(1).toUpperCase();
  const what = `${verb.toUpperCase()} ${rest}`.trimEnd();
  return refusal(what, `${verb.toUpperCase()} LOCAL ${rest}`);
}

/** A read-only server logs `ALTER TABLE … ANALYZE PARTITION` if the table is a temporary one. */
function partitionRefusal(statement: Statement): Refusal | null {
  const at = statement.find(statement.afterObject, 'partition');
  const verb = statement.word(at - 1);
  if (statement.word(at) === '' || !maintenanceWords.includes(verb)) return null;
  const what = `${verb.toUpperCase()} PARTITION`;
  return local.has(statement.word(at + 1)) ? null : refusal(what, `${what} LOCAL`);
}

function refusal(what: string, localForm: string): Refusal {
  return refuse('PROXY_READ_ONLY', {
    what,
    reason: 'this port is read-only, and it writes to the binlog',
    instead: `use the read-write port, or ${localForm} for this server alone`,
  });
}

/** Whether this form of FLUSH never reaches the binlog (MySQL manual, "FLUSH Statement"). */
function isNeverLogged(statement: Statement): boolean {
  const end = statement.tokens.length;
  const isLogs = statement.word(1) === 'logs' || statement.word(1) === 'binary';
  const locks = statement.word(statement.find(1, 'with') + 1) === 'read';
  return (
    (isLogs && statement.mark(2 + (statement.word(1) === 'binary' ? 1 : 0)) !== ',') ||
    locks ||
    statement.find(1, 'export') < end
  );
}
