import type { Clock } from '../base/clock.ts';
import type { Distribution } from '../base/distribution.ts';
import { runClosedLoop } from '../cli/bench/closed-loop.ts';
import { encodePut } from './etcd-wire.ts';
import { PutClient } from './put-client.ts';

export interface PutLoad {
  readonly port: number;
  /** Each puts, waits for the acknowledgement, and puts again. */
  readonly clients: number;
  readonly seconds: number;
  readonly valueBytes: number;
  readonly signal: AbortSignal;
}

export interface PutReport {
  readonly puts: number;
  readonly putsPerSecond: number;
  readonly latenciesMs: Distribution;
}

/**
 * Clients share TCP connections, as in an application. The limit is the same for all contenders.
 */
const connectionsMax = 8;
/** Keys are reused, so that a key-value store does not grow without bound. */
const keys = 10_000;
const keyBytes = 16;

/**
 * Runs concurrent puts for the load's duration. Rejects with BENCH_LOAD_FAILED at the first put
 * that is not acknowledged.
 */
export async function runPutLoad(clock: Clock, load: PutLoad): Promise<PutReport> {
  using client = new PutClient(load.port, Math.min(load.clients, connectionsMax));
  const value = valueOfLength(load.valueBytes);
  const text = new TextEncoder();
  let next = 0;
  const clients = Array.from({ length: load.clients }, (_, number) => () => {
    next += 1;
    const key = text.encode(String(next % keys).padStart(keyBytes, 'k'));
    return client.put(encodePut(key, value), number);
  });
  const { count, perSecond, latenciesMs } = await runClosedLoop(clients, { ...load, clock });
  return { puts: count, putsPerSecond: perSecond, latenciesMs };
}

/** Returns the same pseudo-random bytes for every contender, because a log may compress them. */
function valueOfLength(bytes: number): Uint8Array {
  const value = new Uint8Array(bytes);
  let state = 1;
  for (let at = 0; at < bytes; at += 1) {
    // Numerical Recipes' generator: cheap, and without a pattern that a compressor would find.
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    value[at] = state >>> 24;
  }
  return value;
}
