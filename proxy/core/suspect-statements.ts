import { cutText } from '../../base/cut-text.ts';
import type { ProxyClientError } from './client-error.ts';

/** A statement that was running when a server crashed. */
export interface SuspectDigest {
  readonly digest: string;
  /** The proxy refuses the statement from now on. */
  readonly isRefused: boolean;
  /** It crashed nothing, but wrote to a replica's binlog. Only the read-only port refuses it. */
  readonly writesOnReplica?: boolean;
  /** It crashed nothing, but had to be rolled back for this reason. */
  readonly rejection?: string | undefined;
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
  #suspects: ReadonlyMap<string, SuspectDigest> = new Map();
  #writers: ReadonlySet<string> = new Set();

  get isEmpty(): boolean {
    return this.#suspects.size === 0 && this.#writers.size === 0;
  }

  replace(suspects: readonly SuspectDigest[]): void {
    const crashing = suspects.filter(({ writesOnReplica }) => !writesOnReplica);
    const writing = suspects.filter(({ writesOnReplica }) => writesOnReplica);
    this.#suspects = new Map(crashing.map((suspect) => [suspect.digest, suspect]));
    this.#writers = new Set(writing.map(({ digest }) => digest));
  }

  /** Whether it is cleared if it completes. A rejected one may do so with other values. */
  has(digest: string): boolean {
    const suspect = this.#suspects.get(digest);
    return suspect !== undefined && !(suspect.isRefused && suspect.rejection !== undefined);
  }

  /** Null if the statement may run. */
  refusalOf(digest: string, access: 'read-write' | 'read-only'): ProxyClientError | null {
    const { isRefused = false, rejection } = this.#suspects.get(digest) ?? {};
    if (isRefused && rejection !== undefined) {
      const detail = `this command was rolled back by a failover, so it is refused for an hour, or until somebody allows it: ${rejection}`;
      return access === 'read-write' ? { code: 'PROXY_NOT_REPLICATED', detail } : null;
    }
    if (isRefused) {
      const detail = `servers died twice while this ran, so it is refused for ten minutes, or until somebody allows it: ${nameOf(digest)}`;
      return { code: 'PROXY_STATEMENT_DEADLY', detail };
    }
    if (access === 'read-write' || !this.#writers.has(digest)) return null;
    const detail = `this statement wrote to the binlog of a replica, so the read-only port refuses it for an hour; use the read-write port, or add LOCAL to its ANALYZE, OPTIMIZE, REPAIR or FLUSH: ${nameOf(digest)}`;
    return { code: 'PROXY_READ_ONLY', detail };
  }
}
