import type { MappedColumn } from '../../formats/rows/column-types.ts';
import type { TableName } from '../../formats/sql/table-sql.ts';
import type { AppliedTable } from './applied-table.ts';
import type { ComputedValues } from './settings/computed-values.ts';

/** A table of the log, together with what the applying server says about it. */
export interface FedTable extends TableName {
  readonly id: number;
  /** Its table map event. */
  readonly map: Buffer;
  readonly columns: readonly MappedColumn[];
  /** Null if the server has no such table yet, or one with other columns. */
  readonly definition: AppliedTable | null;
  readonly computed: ComputedValues | null;
  /** Whether a foreign key refers to it. Known only if it is keyless, or `computed` is set. */
  readonly isParent: boolean;
  /** The columns whose change a foreign key passes on to children. Known where `isParent` is. */
  readonly cascadingKeys: readonly (readonly number[])[];
  /** Such as `DELETE`. Known only if it is keyless, or a cascade can change it. */
  readonly triggerEvents: readonly string[];
  /** It is keyless, and the server has the fault that `hash-collisions.ts` describes. */
  readonly risksCollisions: boolean;
  /** It is keyless, and the server computes its generated columns even from an incomplete row. */
  readonly needsWholeRows: boolean;
}

/** What the first bytes of a row event say. */
export interface RowsHead {
  readonly type: number;
  readonly flags: number;
  readonly table: FedTable;
}
