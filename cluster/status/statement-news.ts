/** A statement that ran when a server died by itself, as nodes tell each other. */
export interface SuspectStatement {
  /** The statement without its values. */
  readonly digest: string;
  /** Servers that died while it ran. */
  readonly deaths: number;
  /** Wall clock, of the newest. */
  readonly diedMs: number;
}

/** What is said of such statements at `POST /statements`. */
export type StatementRequest =
  /**
   * A node tells what ran when its server died. Needs the password: whoever says so can have a
   * statement refused.
   */
  | { readonly kind: 'suspects'; readonly suspects: readonly SuspectStatement[] }
  /** A server lived through it, or an operator wants it to pass again. */
  | { readonly kind: 'allow'; readonly digest: string };

/** As many as a node remembers. */
export const suspectsMax = 1000;
const digestLengthMax = 1000;

/** Null when the body is none of ours: it is `{"allow": DIGEST}`, or what nodes send each other. */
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
  return isDigest(value.digest) && isCounted;
}

function isDigest(value: unknown): value is string {
  return typeof value === 'string' && value.length > 0 && value.length <= digestLengthMax;
}
