import { afterAll, beforeAll } from 'vitest';
import { inEmptySchema, startFedPair } from './fed-pair.ts';

export type FedPair = Awaited<ReturnType<typeof startFedPair>>;

/** The result of a session that the replica has followed without a retry. */
export const atOnce = { retried: [], stopped: [], compared: [], mismatch: null };
/** The same, but retries are allowed. */
export const inTheEnd = { stopped: [], mismatch: null };

/** A table `s` with the numbers `n` from 1 to `count`. */
export function numbers(count: number): string {
  return `JSON_TABLE(CONCAT('[0', REPEAT(',0', ${count - 1}), ']'), '$[*]' COLUMNS (n FOR ORDINALITY)) AS s`;
}

/** One pair for all tests of a file. `run` gives each session an empty schema. */
export function useFedPair() {
  let started: FedPair;
  beforeAll(async () => {
    started = await startFedPair();
  });
  afterAll(() => started.close());
  return {
    pair: () => started,
    run: (...statements: readonly string[]) => started.run([...inEmptySchema, ...statements]),
    logsCascades: () => Number.parseInt(started.version, 10) >= 9,
  };
}
