import type { Clock } from '../../base/clock.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import { unlessAborted } from '../../base/unless-aborted.ts';
import type { ClusterLatency } from '../../node/cluster/status/latency-report.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { type AdminAddress, fetchCluster, fetchLatency } from '../client/admin-client.ts';

interface ObserverShell {
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

const catchUpMsMax = 10_000;
const pollMs = 250;

/**
 * Asks an admin port between the loads of a benchmark. An SQL account is enough to measure, so a
 * failure here only becomes a note.
 */
export class BenchObserver {
  readonly #shell: ObserverShell;
  readonly #notes = new Set<string>();
  #admin: AdminAddress | null;

  constructor(admin: AdminAddress | null, shell: ObserverShell) {
    this.#admin = admin;
    this.#shell = shell;
    if (admin === null) this.#giveUp('no admin port is known');
  }

  get notes(): readonly string[] {
    return [...this.#notes];
  }

  latency(): Promise<ClusterLatency | null> {
    return this.#ask(fetchLatency);
  }

  /** Replicas that still apply an earlier load would slow down the next one. */
  async awaitReplicas(): Promise<void> {
    const { clock, signal } = this.#shell;
    const untilMs = clock.monotonicMs() + catchUpMsMax;
    let nodes = await this.#statuses();
    const committed = Math.max(...nodes.map(({ raft }) => raft.commitIndex));
    while (nodes.some(({ mysql }) => mysql.role === 'replica' && mysql.appliedIndex < committed)) {
      if (clock.monotonicMs() > untilMs) {
        this.#notes.add('A replica had not caught up when a load began.');
        return;
      }
      await clock.delay(pollMs, { signal });
      nodes = await this.#statuses();
    }
  }

  async #statuses(): Promise<readonly NodeStatus[]> {
    const members = (await this.#ask(fetchCluster))?.nodes ?? [];
    return members.flatMap((member) => (member.kind === 'reached' ? [member.status] : []));
  }

  async #ask<Answer>(request: (admin: AdminAddress) => Promise<Answer>): Promise<Answer | null> {
    if (this.#admin === null) return null;
    try {
      return await unlessAborted(this.#shell.signal, request(this.#admin));
    } catch (thrown) {
      this.#shell.signal.throwIfAborted();
      const needsLogin = codeOf(thrown) === 'ADMIN_UNAUTHORIZED';
      this.#giveUp(
        needsLogin ? "the administrator's password is missing or wrong" : messageOf(thrown),
      );
      return null;
    }
  }

  /** Further attempts with a wrong password could lock the administrator out. */
  #giveUp(reason: string): void {
    this.#admin = null;
    this.#notes.add(
      `The stages of a commit were not measured (${reason}). Check --admin and --admin-password-file.`,
    );
  }
}
