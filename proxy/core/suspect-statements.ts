import { cutText } from '../../base/cut-text.ts';
import type { ProxyClientError } from './client-error.ts';

/** A statement that was running when a server crashed. */
export interface SuspectDigest {
  readonly digest: string;
  /** The proxy refuses the statement from now on. */
  readonly isRefused: boolean;
  /** It crashed nothing, but wrote to a replica's binlog. Only the read-only port refuses it. */
  readonly writesOnReplica?: boolean;
}

/** An error message is limited to 512 bytes. */
const namedLengthMax = 200;

function nameOf(digest: string): string {
  return digest.length > namedLengthMax ? `${cutText(digest, namedLengthMax)}…` : digest;
}

/**
 * The digests of the statements that may have crashed a server. The set is normally empty, and
 * sessions then compute no digests.
 */
export class SuspectStatements {
  #isRefused: ReadonlyMap<string, boolean> = new Map();
  #writers: ReadonlySet<string> = new Set();

  get isEmpty(): boolean {
    return this.#isRefused.size === 0 && this.#writers.size === 0;
  }

  replace(suspects: readonly SuspectDigest[]): void {
    const crashing = suspects.filter(({ writesOnReplica }) => !writesOnReplica);
    const writing = suspects.filter(({ writesOnReplica }) => writesOnReplica);
    this.#isRefused = new Map(crashing.map(({ digest, isRefused }) => [digest, isRefused]));
    this.#writers = new Set(writing.map(({ digest }) => digest));
  }

  has(digest: string): boolean {
    return this.#isRefused.has(digest);
  }

  /** Null if the statement may run. */
  refusalOf(digest: string, access: 'read-write' | 'read-only'): ProxyClientError | null {
    if (this.#isRefused.get(digest) === true) {
      const detail = `servers died twice while this ran, so it is refused for ten minutes, or until somebody allows it: ${nameOf(digest)}`;
      return { code: 'PROXY_STATEMENT_DEADLY', detail };
    }
    if (access === 'read-write' || !this.#writers.has(digest)) return null;
    const detail = `this statement wrote to the binlog of a replica, so the read-only port refuses it for an hour; use the read-write port, or add LOCAL to its ANALYZE, OPTIMIZE, REPAIR or FLUSH: ${nameOf(digest)}`;
    return { code: 'PROXY_READ_ONLY', detail };
  }
}
