import type { ReadScope } from './read-scope.ts';

// Reads the output of SHOW GRANTS … USING, in which the server has already merged an account's
// roles and partial revokes. The session that asked must quote names with backticks.

export interface ConsumerGrants {
  /** The static privileges on `*.*`, such as `REPLICATION SLAVE`. */
  readonly globalPrivileges: readonly string[];
  readonly scope: ReadScope;
}

interface GrantLine {
  readonly isRevoke: boolean;
  /** A privilege on some columns is not among them. */
  readonly privileges: readonly string[];
  /** Null stands for `*`. */
  readonly schema: string | null;
  readonly table: string | null;
}

const quotedName = /`((?:[^`]|``)*)`/g;
/** Each name is replaced by its number. Lines about roles, routines and proxies do not match. */
const linePattern = /^(GRANT|REVOKE) (.+?) ON (\*|\d+)\.(\*|\d+) (?:TO|FROM) /;

export function parseGrants(texts: readonly string[]): ConsumerGrants {
  const lines = texts.flatMap((text) => parseLine(text) ?? []);
  const reads = lines.filter(
    ({ privileges }) => privileges.includes('SELECT') || privileges.includes('ALL PRIVILEGES'),
  );
  const granted = reads.filter(({ isRevoke }) => !isRevoke);
  return {
    globalPrivileges: lines.flatMap(({ schema, privileges }) =>
      schema === null ? privileges : [],
    ),
    scope: {
      isGlobal: granted.some(({ schema }) => schema === null),
      revokedSchemas: reads
        .filter(({ isRevoke }) => isRevoke)
        .flatMap(({ schema }) => schema ?? []),
      schemas: granted.filter(({ table }) => table === null).flatMap(({ schema }) => schema ?? []),
      tables: granted.flatMap(({ schema, table }) =>
        schema === null || table === null ? [] : [[schema, table] as const],
      ),
    },
  };
}

function parseLine(text: string): GrantLine | null {
  const names: string[] = [];
  const numbered = text.replace(quotedName, (_quoted, name: string) =>
    String(names.push(name.replaceAll('``', '`')) - 1),
  );
  const [, verb, list, schema, table] = linePattern.exec(numbered) ?? [];
  if (list === undefined) {
    // To overlook a GRANT is safe, and to overlook a REVOKE is not.
    if (text.startsWith('REVOKE')) throw new Error(`this privilege cannot be read: ${text}`);
    return null;
  }
  return {
    isRevoke: verb === 'REVOKE',
    privileges: list.split(', ').filter((privilege) => /^[A-Z ]+$/.test(privilege)),
    schema: names[Number(schema)] ?? null,
    table: names[Number(table)] ?? null,
  };
}
