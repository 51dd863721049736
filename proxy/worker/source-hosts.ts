import { sourceHostsFor } from '../core/login/source-host.ts';

/** A machine seldom gets or loses an address. */
const refreshMs = 1000;

/** Chooses the source hosts from which the proxy connects to the local server for a client. */
export class SourceHosts {
  readonly #readAddresses: () => readonly string[];
  #ownAddresses: readonly string[] = [];
  #refreshAtMs = Number.NEGATIVE_INFINITY;
  /** Host parts of the server's accounts. */
  accountHosts: readonly string[] = [];

  constructor(readAddresses: () => readonly string[]) {
    this.#readAddresses = readAddresses;
  }

  of(client: string, nowMs: number): readonly [string, ...string[]] {
    if (nowMs >= this.#refreshAtMs) {
      this.#ownAddresses = this.#readAddresses();
      this.#refreshAtMs = nowMs + refreshMs;
    }
    const { accountHosts } = this;
    return sourceHostsFor(client, { ownAddresses: this.#ownAddresses, accountHosts });
  }
}
