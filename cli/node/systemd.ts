import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { codeOf } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { poll } from '../../base/poll.ts';
import { failureOf, runProgram } from '../../mysql-bridge/server/process/run-program.ts';
import { reachedOf } from '../../node/cluster/status/node-status.ts';
import { startObstacle } from '../../node/cluster/status/readiness.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import { takeNotifySocket } from '../../node/config/environment.ts';
import { adminAddressOf } from '../../node/config/own-node.ts';
import { checkPortsFree } from '../../node/ports.ts';
import { fetchCluster } from '../client/admin-client.ts';

const pollMs = 1000;
const notifyTimeoutMs = scaledDeadline(10_000);
/** Longer than a node needs to hear from a leader, or to elect one. */
const aloneMsMax = scaledDeadline(10_000);
const addressWaitMs = 120_000;

export interface SystemdOptions {
  readonly config: NodeConfig;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Under a unit with `Type=notify`, tells systemd what a start waits for, and when it is over. */
export class SystemdStart implements Disposable {
  readonly #socket: string;
  readonly #options: SystemdOptions;
  readonly #stopPolls: () => void;
  #aloneSinceMs: number | null = null;

  /** Returns null unless systemd waits for this process. Call this before the node starts. */
  static async begin(options: SystemdOptions, signal: AbortSignal): Promise<SystemdStart | null> {
    const socket = takeNotifySocket();
    if (socket === undefined) return null;
    const start = new SystemdStart(socket, options);
    await start.#awaitAddress(signal);
    return start;
  }

  private constructor(socket: string, options: SystemdOptions) {
    this.#socket = socket;
    this.#options = options;
    this.#stopPolls = poll(options.clock, { everyMs: pollMs }, () => this.#report());
  }

  [Symbol.dispose](): void {
    this.#stopPolls();
  }

  /**
   * At boot, the host may get its address late. That looks like a wrong `listen.host`, after which
   * the unit does not start the node again.
   */
  async #awaitAddress(signal: AbortSignal): Promise<void> {
    const { config, clock } = this.#options;
    const { host } = config.listen;
    const untilMs = clock.monotonicMs() + addressWaitMs;
    while (!signal.aborted && clock.monotonicMs() < untilMs) {
      const fault = await checkPortsFree(host, [{ port: 0, purpose: 'test' }]).catch(codeOf);
      if (fault !== 'CONFIG_INVALID') return;
      await this.#notify(`STATUS=Waiting: this host does not have the address ${host}`);
      await clock.delay(pollMs);
    }
  }

  async #report(): Promise<void> {
    const { config, clock } = this.#options;
    const cluster = await fetchCluster(adminAddressOf(config)).catch(() => null);
    const own = cluster && reachedOf(cluster).find(({ node }) => node === config.node);
    // The admin port is not open yet, or another process has it.
    if (cluster === null || own?.pid !== process.pid) return;
    const obstacle = startObstacle(own, cluster);
    const nowMs = clock.monotonicMs();
    this.#aloneSinceMs = obstacle?.needsOthers ? (this.#aloneSinceMs ?? nowMs) : null;
    if (obstacle !== null && nowMs - (this.#aloneSinceMs ?? nowMs) < aloneMsMax)
      await this.#notify(`STATUS=Waiting: ${obstacle.text.replaceAll('\n', ' ')}`);
    else if (await this.#notify('READY=1', 'STATUS=')) this.#stopPolls();
  }

  /** Node cannot write to a Unix datagram socket. Returns whether the message was sent. */
  async #notify(...assignments: readonly string[]): Promise<boolean> {
    const environment = { NOTIFY_SOCKET: this.#socket };
    const result = await runProgram(['systemd-notify', ...assignments], {
      environment,
      timeoutMs: notifyTimeoutMs,
    });
    if (result.status !== 0)
      this.#options.logger.warn('notify-failed', { reason: failureOf(result) });
    return result.status === 0;
  }
}
