import type { BinlogPosition } from '../../../mysql-bridge/formats/binlog/position.ts';
import type { ImportFinding } from '../core/findings.ts';
import type { SourcePosition } from '../core/source-position.ts';

/** The rules by which events are skipped, as docs/reference/following.md names them. */
export type SkipRule =
  'accounts' | 'maintenance' | 'not imported' | 'server objects' | 'temporary tables';

/** What is committed with each batch. Version 0.2.0 stored only `file` and `position`. */
export interface FollowState extends SourcePosition {
  /** The `server_uuid` of the server to which the position belongs. */
  readonly server: string;
  /** The imported schemas that exist at this position. */
  readonly schemas: readonly string[];
  /** The objects that were created after the copy, and cannot be imported. */
  readonly missing: readonly ImportFinding[];
  /** For each rule, the number of transactions in which it has skipped something. */
  readonly skipped: Readonly<Partial<Record<SkipRule, number>>>;
  /** The prepared XA transactions that have changed no imported table. */
  readonly preparedXids: readonly string[];
  /** The number of transactions whose result only a comparison can confirm, such as DDL. */
  readonly unverified: number;
  /** DDL that may have run, and the fingerprint that its objects had before. */
  readonly pending: (SourceTransaction & { readonly fingerprint: string }) | null;
}

export interface SourceTransaction {
  /** Where it begins, as `file:offset`. */
  readonly start: string;
  readonly gtid: string | null;
}

export function isSameTransaction(one: SourceTransaction, other: SourceTransaction): boolean {
  return (one.gtid ?? one.start) === (other.gtid ?? other.start);
}

export function transactionText({ start, gtid }: SourceTransaction): string {
  return gtid === null ? start : `${start} (GTID ${gtid})`;
}

export function binlogPositionOf({ file, position }: SourcePosition): BinlogPosition {
  return { file, offset: BigInt(position) };
}
