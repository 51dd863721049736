import type { ToldError } from './client-error.ts';

/** A statement that ran when a server died, as the sessions must know it. */
export interface Suspect {
  readonly digest: string;
  /** It does not pass any more. */
  readonly isRefused: boolean;
}

/** An error message has room for 512 bytes. */
const namedLengthMax = 200;

export function refusalOf(digest: string): ToldError {
  const name = digest.length > namedLengthMax ? `${digest.slice(0, namedLengthMax)}…` : digest;
  const detail = `servers died twice while this ran, so it is refused for ten minutes, or until somebody allows it: ${name}`;
  return { code: 'PROXY_STATEMENT_DEADLY', detail };
}

/**
 * The statements that may have killed a server, by their digest: none on most days, and then no
 * digest is worked out.
 */
export class Suspects {
  #isRefused: ReadonlyMap<string, boolean> = new Map();

  get isEmpty(): boolean {
    return this.#isRefused.size === 0;
  }

  replace(suspects: readonly Suspect[]): void {
    this.#isRefused = new Map(suspects.map(({ digest, isRefused }) => [digest, isRefused]));
  }

  has(digest: string): boolean {
    return this.#isRefused.has(digest);
  }

  isRefused(digest: string): boolean {
    return this.#isRefused.get(digest) === true;
  }
}
