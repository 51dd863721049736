/** A statement that was running when MySQL crashed, as nodes report it to each other. */
export interface SuspectStatement {
  /** The statement without its values. */
  readonly digest: string;
  /** The number of crashes during which the statement was running. */
  readonly deaths: number;
  /** The wall-clock time of the latest such crash. */
  readonly diedMs: number;
  /** Why the statement had to be rolled back, if the node itself has ended MySQL for it. */
  readonly rejection?: string;
}

/** What a node or an operator reports about suspect statements. */
export type StatementRequest =
  /**
   * A node reports what was running when its MySQL crashed. Only nodes may send this, because it
   * can make the cluster refuse a statement.
   */
  | { readonly kind: 'suspects'; readonly suspects: readonly SuspectStatement[] }
  /** The statement completed without a crash, or an operator allows it again. */
  | { readonly kind: 'allow'; readonly digest: string };

/** The most suspects that a node remembers. */
export const suspectsMax = 1000;
const digestLengthMax = 1000;

/** Parses `{"allow": DIGEST}` or `{"suspects": […]}`; null for any other body. */
export function statementRequestOf(body: unknown): StatementRequest | null {
  if (typeof body !== 'object' || body === null) return null;
  if ('allow' in body) return isDigest(body.allow) ? { kind: 'allow', digest: body.allow } : null;
  if (!('suspects' in body) || !Array.isArray(body.suspects)) return null;
  const suspects: unknown[] = body.suspects;
  if (suspects.length > suspectsMax || !suspects.every(isSuspect)) return null;
  return { kind: 'suspects', suspects };
}

function isSuspect(value: unknown): value is SuspectStatement {
  if (typeof value !== 'object' || value === null) return false;
  if (!('digest' in value && 'deaths' in value && 'diedMs' in value)) return false;
  const isCounted = Number.isSafeInteger(value.deaths) && Number.isFinite(value.diedMs);
  const hasReason = !('rejection' in value) || typeof value.rejection === 'string';
  return isDigest(value.digest) && isCounted && hasReason;
}

function isDigest(value: unknown): value is string {
  return typeof value === 'string' && value.length > 0 && value.length <= digestLengthMax;
}
