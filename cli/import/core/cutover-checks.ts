// Decides from what the source reports how it can be fenced, and whether it can follow the cluster.

export interface SourceState {
  readonly uuid: string;
  /** As MySQL counts: 80026 is 8.0.26. */
  readonly version: number;
  /** The global privileges of the importing account. */
  readonly privileges: ReadonlySet<string>;
  /** `replica`: it has a replication channel. `group`: it is in Group Replication or Galera. */
  readonly role: 'lone' | 'primary' | 'replica' | 'group';
  /** A setting made with SET PERSIST survives a restart. */
  readonly canPersist: boolean;
  readonly hasGtids: boolean;
  /** A new replication channel would get filters such as `replicate-do-db`. */
  readonly hasFilters: boolean;
  readonly isReadOnly: boolean;
  readonly isSuperReadOnly: boolean;
  readonly runsEvents: boolean;
}

/** What the way back needs to know about the nodes. */
export interface WayBackNodes {
  /** The nodes have only loopback addresses, and the source is on another machine. */
  readonly areOutOfReach: boolean;
}

/** From this version on, a replica changes its source by itself, and has today's statements. */
const wayBackSince = 80_026;
const dynamicPrivilegesSince = 80_000;

/** Why the cutover cannot stop writes at the source; null if it can. */
export function fenceObstacle(source: SourceState): string | null {
  if (source.role === 'replica')
    return 'the source is a replica, so its writes come from another server';
  if (source.role === 'group')
    return 'the source is a member of a group, whose other members can take writes';
  if (source.isSuperReadOnly)
    return 'the source is already read-only, so another server may have taken its place';
  return lacks(source, 'SYSTEM_VARIABLES_ADMIN');
}

/**
 * Why the source cannot replicate from the cluster after the cutover; null if it can. With GTIDs, a
 * replica stops at a transaction that writes to InnoDB and to one of `otherEngineTables`.
 */
export function wayBackObstacle(
  source: SourceState,
  nodes: WayBackNodes,
  otherEngineTables: readonly string[] = [],
): string | null {
  if (source.version < wayBackSince) return 'only MySQL 8.0.26 or newer can follow the cluster';
  const obstacle = fenceObstacle(source) ?? lacks(source, 'REPLICATION_SLAVE_ADMIN');
  if (obstacle !== null) return obstacle;
  const missing = ['SELECT', 'RELOAD', 'CREATE USER'].filter((name) => !has(source, name));
  if (missing.length > 0) return `the account needs ${missing.join(' and ')} ON *.* at the source`;
  if (!source.hasGtids) return 'the source needs gtid_mode=ON, which can be set without a restart';
  if (source.hasFilters)
    return "the source has replicate-* filters, which would drop the cluster's writes";
  const [table, ...more] = otherEngineTables;
  if (table !== undefined)
    return `${table}${more.length > 0 ? ` and ${more.length} more` : ''} must be converted to InnoDB at the source, to take part in transactions`;
  return nodes.areOutOfReach
    ? 'the source cannot reach nodes that have only loopback addresses'
    : null;
}

function lacks(source: SourceState, privilege: string): string | null {
  if (has(source, 'SUPER') || has(source, privilege)) return null;
  return `the account needs ${source.version >= dynamicPrivilegesSince ? `${privilege} or ` : ''}SUPER at the source`;
}

function has({ privileges }: SourceState, name: string): boolean {
  return privileges.has(name) || privileges.has('ALL PRIVILEGES');
}
