import { isDeepStrictEqual } from 'node:util';
import { after, type Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { clusterFingerprint, readNodeConfig } from '../../node/config/config.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';

export interface RestartOrderOptions {
  readonly config: NodeConfig;
  readonly configFile: string;
  /** Does what `binraft node --check` does. Rejects with the faults of `node.yaml`. */
  readonly checkConfig: () => Promise<void>;
  readonly clock: Clock;
}

const answerMs = 200;
/** The process, or the command that waits for it, depends on these fields. */
const fixedFields = ['node', 'clusterId', 'dataDirectory', 'logLevel', 'listen'] as const;

/** Takes the request of `binraft restart` for one run of a node. */
export class RestartOrder {
  readonly #options: RestartOrderOptions;
  readonly #given = Promise.withResolvers<NodeConfig>();

  constructor(options: RestartOrderOptions) {
    this.#options = options;
  }

  /** Resolves with the settings for the next run, when the node is to stop. */
  get given(): Promise<NodeConfig> {
    return this.#given.promise;
  }

  /**
   * Reads `node.yaml` again, and orders the restart if the node can start with it. Returns null in
   * that case, and otherwise the reason for the refusal.
   */
  async request(): Promise<string | null> {
    const { config, configFile, checkConfig, clock } = this.#options;
    try {
      const next = readNodeConfig(configFile);
      const fault = changeFault(config, next);
      if (fault !== null) return `${configFile}: ${fault}`;
      if (!isDeepStrictEqual(config, next)) await checkConfig();
      // The answer to the request must leave before the admin port closes.
      after(clock, answerMs, () => this.#given.resolve(next));
      return null;
    } catch (thrown) {
      return messageOf(thrown);
    }
  }
}

function changeFault(running: NodeConfig, next: NodeConfig): string | null {
  const changed = fixedFields.filter((field) => !isDeepStrictEqual(running[field], next[field]));
  if (changed.length > 0)
    return `a change of ${changed.join(' and ')} needs a restart of the binraft process`;
  return clusterFingerprint(running) === clusterFingerprint(next)
    ? null
    : 'a change of timings or reads needs a stop and a start of the whole cluster';
}
