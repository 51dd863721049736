import type { RowDataPacket } from 'mysql2/promise';
import { messageOf } from '../../../base/errors.ts';
import type { Check } from '../../../cli/fault-test/checks/check.ts';
import { simpleCheck } from '../../../cli/fault-test/checks/check.ts';
import { connectRoot } from '../../support/root-connection.ts';
import type { FaultNode } from '../site.ts';

const systemSchemas = "'mysql', 'sys', 'performance_schema', 'information_schema'";

/**
 * Everything that must be equal on all nodes of a cluster at rest (HAZARDS G8), a line each, by
 * kind.
 */
export interface NodeContents {
  readonly schema: readonly string[];
  readonly accounts: readonly string[];
  readonly checksums: readonly string[];
}

/**
 * Reads a node's MySQL directly as root. Local accounts are specific to each node, and have their
 * own passwords.
 */
export async function contentsOf(node: { readonly directory: string }): Promise<NodeContents> {
  await using root = await connectRoot(node);
  const lines = async (sql: string): Promise<readonly string[]> => {
    const [rows] = await root.query<RowDataPacket[]>(sql);
    return rows.map((row) => Object.values(row).join(' ')).sort();
  };
  const [tables] = await root.query<RowDataPacket[]>(
    `SELECT CONCAT('\`', table_schema, '\`.\`', table_name, '\`') AS name FROM information_schema.tables
      WHERE table_type = 'BASE TABLE' AND table_schema NOT IN (${systemSchemas})`,
  );
  const names = tables.map((row) => String(row['name'])).sort();
  return {
    schema: [
      ...(await lines('SHOW DATABASES')),
      ...(await lines(
        `SELECT table_schema, table_name, ordinal_position, column_name, column_type, is_nullable, column_key
         FROM information_schema.columns WHERE table_schema NOT IN (${systemSchemas})`,
      )),
    ],
    accounts: [
      ...(await lines(
        "SELECT user, host, HEX(authentication_string), account_locked FROM mysql.user WHERE host = '%'",
      )),
      ...(await lines("SELECT * FROM mysql.db WHERE host = '%'")),
    ],
    checksums: names.length === 0 ? [] : await lines(`CHECKSUM TABLE ${names.join(', ')}`),
  };
}

/** Describes how each node differs from the first. */
export function contentDifferences(
  first: { readonly id: string; readonly contents: NodeContents },
  other: { readonly id: string; readonly contents: NodeContents },
): readonly string[] {
  return (['schema', 'accounts', 'checksums'] as const).flatMap((kind) => {
    const here = new Set(first.contents[kind]);
    const there = new Set(other.contents[kind]);
    const onlyHere = [...here.difference(there)];
    const onlyThere = [...there.difference(here)];
    const count = onlyHere.length + onlyThere.length;
    if (count === 0) return [];
    return [
      `${kind} of ${other.id} differ from ${first.id} in ${count} lines: ${first.id} alone has ${example(onlyHere)}, ${other.id} alone ${example(onlyThere)}`,
    ];
  });
}

function example([line]: readonly string[]): string {
  return line === undefined ? 'nothing' : `"${line.slice(0, 120)}"`;
}

/** Compares the servers directly, so that the verdict does not rest on `binraft check` alone. */
export async function checkContents(nodes: readonly FaultNode[]): Promise<Check> {
  const violations = await Promise.all(
    nodes.map(async (node) => ({ id: node.id, contents: await contentsOf(node) })),
  ).then(
    ([first, ...others]) =>
      first === undefined
        ? ['there are no nodes']
        : others.flatMap((other) => contentDifferences(first, other)),
    (thrown: unknown) => [`the contents of a node could not be read: ${messageOf(thrown)}`],
  );
  const summary = `schemas, accounts and checksums of ${nodes.length} servers`;
  return simpleCheck({ group: 'convergence', name: 'server contents', summary, violations });
}
