import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/logger.ts';
import type { QueuedOutput } from '../../base/queued-output.ts';
import type { NodeConfig } from '../config/config-schema.ts';
import { dataPath } from '../directory/layout.ts';
import { AuditLog } from './audit-log.ts';
import { RotatingFile } from './rotating-file.ts';
import { RunningFile } from './running-file.ts';
import { standardOutput } from './standard-output.ts';

export interface ConfiguredAuditOptions {
  /** The queue of standard output. */
  readonly output: Pick<QueuedOutput, 'writeWhenIdle'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

type AuditedNode = Pick<NodeConfig, 'audit' | 'dataDirectory' | 'node'>;

/**
 * The audit log of a process. It stays open while the node restarts or waits in degraded mode, so
 * that the losses on a full disk are still known when there is space again.
 */
export class ConfiguredAudit {
  readonly #options: ConfiguredAuditOptions;
  #settings: NodeConfig['audit'] = null;
  #log: AuditLog | undefined;
  #hasHung = false;

  constructor(options: ConfiguredAuditOptions) {
    this.#options = options;
  }

  /** Whether a log was closed during a write that may still hold a thread of the pool. */
  get hasHung(): boolean {
    return this.#hasHung;
  }

  /** Returns the log for these settings, and replaces one that has others. Undefined: it is off. */
  async open(config: AuditedNode): Promise<AuditLog | undefined> {
    if (isDeepStrictEqual(config.audit, this.#settings)) return this.#log;
    await this.close();
    this.#settings = config.audit;
    this.#log = this.#create(config);
    return this.#log;
  }

  /** Waits a short time at most, and never rejects. */
  async close(): Promise<void> {
    if ((await this.#log?.close()) === false) this.#hasHung = true;
    this.#settings = null;
    this.#log = undefined;
  }

  #create({ audit, dataDirectory, node }: AuditedNode): AuditLog | undefined {
    if (audit === null) return undefined;
    const { output, clock, logger } = this.#options;
    const path = audit.file ?? dataPath(dataDirectory, 'auditLog');
    const destination =
      audit.to === 'journal'
        ? standardOutput(output)
        : new RotatingFile(path, audit.maxMiB * 1024 * 1024);
    const runningFile = new RunningFile(dataPath(dataDirectory, 'auditRunning'));
    const { everyStatementOf } = audit;
    return new AuditLog({ node, everyStatementOf, destination, runningFile, clock, logger });
  }
}
