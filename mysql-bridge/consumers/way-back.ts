import { storedName } from '../formats/sql/table-names.ts';
import type { SslDemand } from '../server/client/ssl-mode.ts';

// After `binraft cutover`, the old server replicates from the binlog port, so that the move can be
// undone. An attribute of its account tells every node what to send to it.

export const wayBackUser = 'binraft-way-back';
export const wayBackAttribute = 'binraftWayBack';
/** The SQL expression that reads the attribute from `mysql.user`, as the JSON of a `WayBack`. */
export const wayBackSql: string = `FROM_BASE64(User_attributes->>'$.metadata.${wayBackAttribute}')`;
/** Statements that are for the cluster alone begin with this comment, such as the cutover's own. */
export const cutoverComment = '/* binraft cutover */';

/**
 * The schemas of a move. If a whole server has moved, they include schemas that are created later.
 */
export interface MovedSchemas {
  readonly kind: 'only' | 'except';
  readonly names: readonly string[];
  /** The cluster has `lower_case_table_names`. */
  readonly isLowerCase: boolean;
}

/** How the old server names what the cluster names otherwise. */
export interface SourceDialect {
  /** The cluster's names for the zone of the old server's host. */
  readonly systemZones: readonly string[];
  /** The names in its time zone tables. */
  readonly namedZones: readonly string[];
  /** The importing account, which has become the definer of root's objects, and its counterpart. */
  readonly definer: { readonly inCluster: string; readonly atSource: string };
}

export interface WayBack {
  readonly schemas: MovedSchemas;
  /** A record of version 0.3.0 lacks this. */
  readonly dialect?: SourceDialect | undefined;
  /** The two GTID sets at the cutover, when both sides had the same data. */
  readonly sourceGtids: string;
  readonly clusterGtids: string;
  /** An account of the old server without any privilege, with which the primary reads its lag. */
  readonly monitor: {
    /** A host, or the path of a socket. */
    readonly host: string;
    readonly port: number;
    readonly user: string;
    readonly password: string;
    readonly hasTls: boolean;
    /** A record of version 0.3.0 lacks this. */
    readonly ssl?: SslDemand;
  };
}

/**
 * `restore --copy-back` swaps a table through two schemas of its own. Their names end with this
 * suffix, so that they go back if and only if the table's schema does.
 */
export function swapSuffix(schema: string, moved: MovedSchemas): string {
  return isMoved(schema, moved) ? '_moved' : '_local';
}

export function isMoved(schema: string, { kind, names, isLowerCase }: MovedSchemas): boolean {
  const [, side] = /^(?:restoring|replaced)_\d{17}_(moved|local)$/.exec(schema) ?? [];
  if (side !== undefined) return side === 'moved';
  const isNamed = names.some((name) => storedName(name, isLowerCase) === schema);
  return isNamed === (kind === 'only');
}

/** Takes the value of `wayBackSql`. */
export function parseWayBack(value: unknown): WayBack | undefined {
  return value === null || value === undefined ? undefined : JSON.parse(String(value));
}
