import type { Clock } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import { poll } from '../base/poll.ts';
import type { SpaceLevel } from '../mysql-bridge/storage/space/core/space-limits.ts';
import { voterSetsOf } from '../raft/core/membership.ts';
import { hasQuorum } from '../raft/core/quorum.ts';
import type { RaftStatus } from '../raft/raft-api.ts';
import type { ClusterStatus, SpaceStatus } from './cluster/status/node-status.ts';

const lowPollMs = 500;
/** Full followers store this much in their reserves, so a short shortage stops no light load. */
const toleratedLogBytes = 8 * 1024 * 1024;

export interface WriteSpaceOptions {
  readonly raft: () => Pick<RaftStatus, 'lastIndex' | 'membership' | 'role'>;
  readonly logBytesAfter: (index: number) => Promise<number>;
  readonly readCluster: () => Promise<ClusterStatus>;
  readonly refuseWrites: (isOn: boolean) => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Has the proxy refuse writes while this node's disk is full, or while no majority has space.
 * Further writes would use up what reads and a DROP TABLE need.
 */
export class WriteSpace {
  readonly #options: WriteSpaceOptions;
  #level: SpaceLevel = 'ample';
  #isMajorityFull = false;
  /** The end of the log when a majority last had space. */
  #indexWithSpace = 0;
  #refusesWrites = false;
  #stopPolls: (() => void) | null = null;
  #isClosed = false;

  constructor(options: WriteSpaceOptions) {
    this.#options = options;
  }

  get status(): SpaceStatus {
    return { level: this.#level, refusesWrites: this.#refusesWrites };
  }

  setLevel(level: SpaceLevel): void {
    this.#level = level;
    this.#publish();
  }

  /** Never rejects. A member that reports no level, such as a witness, counts as having space. */
  async observe({ nodes }: ClusterStatus): Promise<void> {
    const { lastIndex, membership, role } = this.#options.raft();
    const voting = nodes.flatMap((member) =>
      member.kind === 'reached' && member.status.raft.memberKind !== null ? [member] : [],
    );
    const levels = new Map(voting.map(({ id, status }) => [id, status.space?.level ?? 'ample']));
    const voters = voterSetsOf(membership);
    const hasSpace = (id: string): boolean => (levels.get(id) ?? 'full') !== 'full';
    this.#pollOften(role === 'leader' && levels.values().some((level) => level !== 'ample'));
    if (hasQuorum(voters, hasSpace) || !hasQuorum(voters, (id) => levels.has(id))) {
      this.#indexWithSpace = lastIndex;
      this.#isMajorityFull = false;
    } else {
      const bytes = await this.#options
        .logBytesAfter(this.#indexWithSpace)
        .catch(() => Number.POSITIVE_INFINITY);
      this.#isMajorityFull ||= bytes > toleratedLogBytes;
    }
    this.#publish();
  }

  close(): void {
    this.#isClosed = true;
    this.#pollOften(false);
  }

  #pollOften(isOn: boolean): void {
    const { clock, logger, raft, readCluster } = this.#options;
    if (!isOn || this.#isClosed) {
      this.#stopPolls?.();
      this.#stopPolls = null;
      return;
    }
    this.#stopPolls ??= poll(clock, { everyMs: lowPollMs }, async () => {
      if (raft().lastIndex === this.#indexWithSpace) return;
      await readCluster().then(
        (cluster) => this.observe(cluster),
        (thrown: unknown) => logger.warn('cluster-watch-failed', { reason: messageOf(thrown) }),
      );
    });
  }

  #publish(): void {
    const isOn = this.#level === 'full' || this.#isMajorityFull;
    if (isOn === this.#refusesWrites) return;
    this.#refusesWrites = isOn;
    this.#options.refuseWrites(isOn);
  }
}
