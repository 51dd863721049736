import { internalUser, replicaUser } from '../../node/wiring/proxy-options.ts';
import type { Refusal } from '../../proxy/core/guard/refusal.ts';
import { StatementGuard } from '../../proxy/core/guard/statement-guard.ts';
import { rewritten } from '../../proxy/core/guard/text-edits.ts';
import type { DetailedDefinition } from './core/stored-definition.ts';

// What the proxy makes of a definition. It refuses some statements in a stored program, and changes
// others, such as the ENGINE=MEMORY of a temporary table. Pure.

const definer = /(?<=^CREATE )DEFINER=.*?[`"](?= (?:PROCEDURE|FUNCTION|EVENT|TRIGGER))/is;

/** The definer does not count, because an import replaces one that the cluster refuses. */
export function throughProxy(
  { schema, exactSql, properties }: Pick<DetailedDefinition, 'schema' | 'exactSql' | 'properties'>,
  serverSettings: Readonly<Record<string, string>> = {},
): { readonly refusal: Refusal | null; readonly exactSql: string } {
  const mode = properties['sql_mode'] ?? '';
  const reservedUsers = [internalUser, replicaUser];
  const guard = new StatementGuard({ access: 'read-write', reservedUsers, serverSettings });
  guard.learn({ schema: schema.toLowerCase(), hasAnsiQuotes: mode.includes('ANSI_QUOTES') });
  const text = exactSql.replace(definer, ({ length }) => ' '.repeat(length));
  const hasEscapes = !mode.includes('NO_BACKSLASH_ESCAPES');
  const refusal = guard.begin(Buffer.from(text, 'latin1'), { isWhole: true, hasEscapes });
  return { refusal, exactSql: refusal === null ? rewritten(exactSql, guard.rewrites) : exactSql };
}

/** A stored program as the cluster stores it. Other objects are returned as they are. */
export function asProxied(definition: DetailedDefinition): DetailedDefinition {
  if (!('sql_mode' in definition.properties)) return definition;
  return { ...definition, exactSql: throughProxy(definition).exactSql };
}
