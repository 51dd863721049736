/** What a replica needs to apply one transaction, or several. */
export interface ApplyCost {
  /**
   * The time on an ordinary replica, guessed from number and size. `ApplierPace` measures how many
   * times as long a real replica takes.
   */
  readonly nominalMs: number;
  /** The time that statements, such as `ALTER TABLE`, have taken on the primary. */
  readonly statementMs: number;
}

export const noCost: ApplyCost = { nominalMs: 0, statementMs: 0 };

/**
 * A replica that reports no progress for this long is stuck, or inside a long statement. Flow
 * control follows neither.
 */
export const applierStallMsMax = 4000;

export const transactionMs = 0.25;
/** The assumed speed of a slow applier thread with small rows. */
const bytesPerMs = 10_000;
/** The binlog has the difference of two whole seconds, so one second can mean a millisecond. */
const longStatementMsMin = 2000;
/** MySQL logs the time since `SET timestamp` as the duration, which can be years. */
const statementSecondsMax = 7 * 86_400;

/** `seconds` is the duration that the binlog has for a statement; 0 for changes of rows. */
export function transactionCost(bytes: number, seconds: number): ApplyCost {
  return {
    nominalMs: transactionMs + bytes / bytesPerMs,
    statementMs: seconds > statementSecondsMax ? 0 : 1000 * seconds,
  };
}

/** The time on a replica that takes `slowness` times as long as an ordinary one. */
export function durationMs({ nominalMs, statementMs }: ApplyCost, slowness: number): number {
  return nominalMs * slowness + statementMs;
}

/** Whether one transaction is a long statement, or is so large that it counts as one. */
export function isLong(cost: ApplyCost, slowness: number): boolean {
  return cost.statementMs >= longStatementMsMin || durationMs(cost, slowness) >= applierStallMsMax;
}
