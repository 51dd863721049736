import type { Gtid } from '../../mysql-bridge/formats/binlog/gtid.ts';

/** An event of the log that a stream has not reached yet. */
export interface EventAhead {
  readonly id: Gtid;
  /** It is valid only during the call. */
  readonly event: Buffer;
  readonly type: number;
  /** It ends its transaction, as every DDL and account statement does. */
  readonly isLast: boolean;
}
