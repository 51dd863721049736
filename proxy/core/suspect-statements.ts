import type { ProxyClientError } from './client-error.ts';

/** A statement that was running when a server crashed. */
export interface SuspectDigest {
  readonly digest: string;
  /** The proxy refuses the statement from now on. */
  readonly isRefused: boolean;
}

/** An error message is limited to 512 bytes. */
const namedLengthMax = 200;

export function refusalOf(digest: string): ProxyClientError {
  const name = digest.length > namedLengthMax ? `${digest.slice(0, namedLengthMax)}…` : digest;
  const detail = `servers died twice while this ran, so it is refused for ten minutes, or until somebody allows it: ${name}`;
  return { code: 'PROXY_STATEMENT_DEADLY', detail };
}

/**
 * The digests of the statements that may have crashed a server. The set is normally empty, and
 * sessions then compute no digests.
 */
export class SuspectStatements {
  #isRefused: ReadonlyMap<string, boolean> = new Map();

  get isEmpty(): boolean {
    return this.#isRefused.size === 0;
  }

  replace(suspects: readonly SuspectDigest[]): void {
    this.#isRefused = new Map(suspects.map(({ digest, isRefused }) => [digest, isRefused]));
  }

  has(digest: string): boolean {
    return this.#isRefused.has(digest);
  }

  isRefused(digest: string): boolean {
    return this.#isRefused.get(digest) === true;
  }
}
