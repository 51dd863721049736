import { ADDRCONFIG, type LookupAddress } from 'node:dns';
import { lookup } from 'node:dns/promises';
import type { LookupFunction } from 'node:net';
import { type Clock, SystemClock } from './clock.ts';
import { codeOf, messageOf } from './errors.ts';
import { withinDeadline } from './within-deadline.ts';

/** A connection waits this long for DNS before it uses the last good addresses. */
const connectionWaitMs = 200;
const namesMax = 256;

export interface Resolution {
  /** From the latest lookup that succeeded; empty if none has. */
  readonly addresses: readonly LookupAddress[];
  /** Why the addresses are not fresh, such as `ENOTFOUND`; null if they are. */
  readonly fault: string | null;
}

export type KnownAddresses = readonly (readonly [host: string, readonly LookupAddress[]])[];

interface RunningLookup {
  readonly begunMs: number;
  readonly fault: Promise<string | null>;
}

/**
 * Resolves host names, and falls back on the last good addresses while DNS fails or is slow. An
 * address that has passed to another machine is harmless, because nodes verify each other by TLS.
 */
export class HostResolver {
  readonly #lookUp: (host: string) => Promise<readonly LookupAddress[]>;
  readonly #clock: Clock;
  readonly #known = new Map<string, readonly LookupAddress[]>();
  /** One for each name: a lookup cannot be cancelled, and occupies a thread of Node's pool. */
  readonly #running = new Map<string, RunningLookup>();

  constructor(lookUp: (host: string) => Promise<readonly LookupAddress[]>, clock: Clock) {
    this.#lookUp = lookUp;
    this.#clock = clock;
  }

  /** The cached addresses, which another process can pass to its `remember`. */
  get known(): KnownAddresses {
    return [...this.#known];
  }

  remember(host: string, addresses: readonly LookupAddress[]): void {
    this.#known.set(host, addresses);
    const [oldest = host] = this.#known.keys();
    if (this.#known.size > namesMax) this.#known.delete(oldest);
  }

  /** A name without cached addresses waits as long as DNS takes. Never rejects. */
  async resolve(host: string): Promise<Resolution> {
    if (this.#known.has(host)) return await this.resolveWithin(host, connectionWaitMs);
    return this.#resolution(host, await this.#lookupOf(host).fault);
  }

  /** The time counts from the start of a lookup that is already running. Never rejects. */
  async resolveWithin(host: string, ms: number): Promise<Resolution> {
    const { begunMs, fault } = this.#lookupOf(host);
    const leftMs = begunMs + ms - this.#clock.monotonicMs();
    const ended = (): Promise<void> => fault.then(() => undefined);
    const isInTime = leftMs > 0 && (await withinDeadline(ended(), leftMs, this.#clock));
    return this.#resolution(host, isInTime ? await fault : 'no answer');
  }

  #resolution(host: string, fault: string | null): Resolution {
    return { addresses: this.#known.get(host) ?? [], fault };
  }

  #lookupOf(host: string): RunningLookup {
    const running = this.#running.get(host) ?? {
      begunMs: this.#clock.monotonicMs(),
      fault: this.#refresh(host).finally(() => this.#running.delete(host)),
    };
    this.#running.set(host, running);
    return running;
  }

  async #refresh(host: string): Promise<string | null> {
    try {
      this.remember(host, await this.#lookUp(host));
      return null;
    } catch (thrown) {
      return codeOf(thrown) ?? messageOf(thrown);
    }
  }
}

/** Shared by all connections of this thread, so that each knows what any of them has learned. */
export const hostResolver: HostResolver = new HostResolver(
  (host) => lookup(host, { all: true, hints: ADDRCONFIG }),
  new SystemClock(),
);

/** Makes a `lookup` option for `net.connect`. */
export function lookupBy(resolve: (host: string) => Promise<Resolution>): LookupFunction {
  return (host, { all }, callback) =>
    void resolve(host).then(({ addresses, fault }) => {
      const [first] = addresses;
      if (first === undefined) {
        const error = new Error(`DNS does not resolve ${host} (${fault})`);
        callback(Object.assign(error, { code: fault ?? 'ENOTFOUND' }), []);
      } else if (all === true) callback(null, [...addresses]);
      else callback(null, first.address, first.family);
    });
}

/** The `lookup` option for connections to a node. */
export const lookupHost: LookupFunction = lookupBy((host) => hostResolver.resolve(host));
