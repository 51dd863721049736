import { isDeepStrictEqual } from 'node:util';
import { after, type Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { BootstrapBackup } from '../../node/cluster/declared/bootstrap.ts';
import { clusterFingerprint, readNodeConfig } from '../../node/config/config.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';

export interface RestartRequestsOptions {
  readonly config: NodeConfig;
  readonly configFile: string;
  /** Does what `binraft node --check` does. Rejects with the faults of `node.yaml`. */
  readonly checkConfig: () => Promise<void>;
  readonly failedRestore?: { readonly attempt: string; readonly reason: string };
  readonly clock: Clock;
}

export type RequestedEnd =
  | { readonly kind: 'restart'; readonly config: NodeConfig }
  | { readonly kind: 'restore'; readonly backup: BootstrapBackup };

const answerMs = 200;
/** The process, or the command that waits for it, depends on these fields. */
const fixedFields = ['node', 'clusterId', 'dataDirectory', 'logLevel', 'listen'] as const;

/** Takes the requests of `binraft restart` and `binraft bootstrap --from` for one run of a node. */
export class RestartRequests {
  readonly #options: RestartRequestsOptions;
  readonly #requested = Promise.withResolvers<RequestedEnd>();

  constructor(options: RestartRequestsOptions) {
    this.#options = options;
  }

  /** Resolves when the node is to stop. */
  get requested(): Promise<RequestedEnd> {
    return this.#requested.promise;
  }

  /**
   * Reads `node.yaml` again, and triggers the restart if the node can start with it. Returns null
   * in that case, and otherwise the reason for the refusal.
   */
  async request(): Promise<string | null> {
    const { config, configFile, checkConfig } = this.#options;
    try {
      const next = readNodeConfig(configFile);
      const fault = changeFault(config, next);
      if (fault !== null) return `${configFile}: ${fault}`;
      if (!isDeepStrictEqual(config, next)) await checkConfig();
      this.#trigger({ kind: 'restart', config: next });
      return null;
    } catch (thrown) {
      return messageOf(thrown);
    }
  }

  /** Triggers the restore and returns null, or returns why this attempt has already failed. */
  restore(backup: BootstrapBackup): string | null {
    const { failedRestore } = this.#options;
    if (failedRestore?.attempt === backup.attempt) return failedRestore.reason;
    this.#trigger({ kind: 'restore', backup });
    return null;
  }

  /** The answer to the request must leave before the admin port closes. */
  #trigger(end: RequestedEnd): void {
    after(this.#options.clock, answerMs, () => this.#requested.resolve(end));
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
