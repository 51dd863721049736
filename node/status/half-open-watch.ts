import { type ClusterStatus, reachedOf } from '../cluster/status/node-status.ts';
import type { MemberConfig } from '../config/config-schema.ts';

/** See `findHalfOpenCallers`. */
export type FindHalfOpenCallers = (
  port: number,
  hosts: readonly string[],
) => Promise<readonly string[]>;

/**
 * Finds the disconnected members whose packets still arrive. When packets are lost in one
 * direction, no TCP connection works in either, and only these unfinished handshakes show which it
 * is.
 */
export class HalfOpenWatch {
  readonly #members: readonly MemberConfig[];
  readonly #find: FindHalfOpenCallers | undefined;
  #callers: readonly string[] = [];
  #isLooking = false;

  /** The simulation has no `find`. */
  constructor(members: readonly MemberConfig[], find: FindHalfOpenCallers | undefined) {
    this.#members = members;
    this.#find = find;
  }

  get callers(): readonly string[] {
    return this.#callers;
  }

  /** Call this with the result of each poll. Never rejects. */
  async update(cluster: ClusterStatus): Promise<void> {
    const own = reachedOf(cluster).find(({ node }) => node === cluster.askedNode);
    if (own === undefined || this.#find === undefined || this.#isLooking) return;
    const { raft, ports } = own;
    const cut = this.#members.filter((member) =>
      raft.peers.some(({ id, isConnected }) => id === member.id && !isConnected),
    );
    const hosts = cut.map(({ host }) => host);
    this.#isLooking = true;
    const found = hosts.length === 0 ? [] : await this.#find(ports.raft, hosts);
    this.#isLooking = false;
    this.#callers = cut.filter(({ host }) => found.includes(host)).map(({ id }) => id);
  }
}
